# ostraka_module(): a library, its tests, its link test, its header check and its fuzz targets.
# See cmake/README.md for an example.

add_custom_target(check_headers)
add_custom_target(fuzz_targets)
set_property(GLOBAL PROPERTY OSTRAKA_MANIFEST "")

# The modules in which unit tests spend their time. Under sanitizers only these are optimised; for
# the other modules, optimisation costs more time than it saves.
set(OSTRAKA_HOT
    base codec platform/engine_memory platform/engine_rocksdb platform/sim_ports storage/kv
    storage/wal lab/core protocol/core
    protocol/multi_paxos protocol/quorum protocol/raft protocol/swim protocol/testing protocol/zab)

# The maximum size of a batch of sources that are compiled as one file. Each batch spends about two
# seconds on headers, but larger batches leave CPUs idle at the end of a build.
set(OSTRAKA_BATCH_BYTES 320000)

# Resolve the real interpreter: a version manager's wrapper takes longer to start than these scripts
# take to run.
execute_process(COMMAND python3 -c "import sys; print(sys.executable, end='')"
                OUTPUT_VARIABLE OSTRAKA_PYTHON COMMAND_ERROR_IS_FATAL ANY)

function(_ostraka_record)
  list(JOIN ARGN " " line)
  set_property(GLOBAL APPEND_STRING PROPERTY OSTRAKA_MANIFEST "${line}\n")
endfunction()

function(_ostraka_record_files kind owner)
  foreach(file IN LISTS ARGN)
    cmake_path(ABSOLUTE_PATH file BASE_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR} NORMALIZE)
    if(NOT EXISTS ${file})
      message(FATAL_ERROR "'${owner}' lists ${file}, which does not exist")
    endif()
    cmake_path(RELATIVE_PATH file BASE_DIRECTORY ${CMAKE_SOURCE_DIR})
    _ostraka_record(${kind} ${owner} ${file})
  endforeach()
endfunction()

# Fails unless every edge of the module is in cmake/edges.cmake.
function(_ostraka_check_edges module layer)
  get_property(known GLOBAL PROPERTY OSTRAKA_MODULES)
  if(NOT "${module}" IN_LIST known)
    message(FATAL_ERROR "module '${module}' is unknown: add it to cmake/edges.cmake")
  endif()
  get_property(listed_layer GLOBAL PROPERTY OSTRAKA_LAYER_${module})
  if(NOT "${layer}" STREQUAL "${listed_layer}")
    message(FATAL_ERROR "module '${module}' says layer '${layer}', cmake/edges.cmake says "
                        "'${listed_layer}'")
  endif()
  get_property(allowed GLOBAL PROPERTY OSTRAKA_ALLOWED_${module})
  foreach(dep IN LISTS ARGN)
    if(NOT "${dep}" IN_LIST known)
      message(FATAL_ERROR "module '${module}' depends on '${dep}', which cmake/edges.cmake does "
                          "not know")
    endif()
    get_property(dep_layer GLOBAL PROPERTY OSTRAKA_LAYER_${dep})
    if("${dep_layer}" STRGREATER "${layer}")
      message(FATAL_ERROR "upward edge: module '${module}' (layer ${layer}) -> '${dep}' (layer "
                          "${dep_layer})")
    endif()
    if(NOT "${dep}" IN_LIST allowed)
      list(JOIN allowed " " allowed_text)
      message(FATAL_ERROR "forbidden edge: module '${module}' -> '${dep}'; cmake/edges.cmake "
                          "allows only: ${allowed_text}")
    endif()
  endforeach()
endfunction()

# Tests may use any module that is not above their own, and the simulated ports.
function(_ostraka_check_test_edges module layer)
  get_property(known GLOBAL PROPERTY OSTRAKA_MODULES)
  foreach(dep IN LISTS ARGN)
    if(NOT "${dep}" IN_LIST known)
      message(FATAL_ERROR "TEST_DEPS of '${module}': unknown module '${dep}'")
    endif()
    get_property(dep_layer GLOBAL PROPERTY OSTRAKA_LAYER_${dep})
    if("${dep_layer}" STRGREATER "${layer}"
       AND NOT "${dep}" MATCHES "^platform/(sim_ports|engine_memory)$")
      message(FATAL_ERROR "TEST_DEPS of '${module}' (layer ${layer}): '${dep}' is above it (layer "
                          "${dep_layer})")
    endif()
  endforeach()
endfunction()

function(_ostraka_targets_of out)
  set(targets "")
  foreach(module IN LISTS ARGN)
    string(REPLACE "/" "_" id "${module}")
    list(APPEND targets ostraka::${id})
  endforeach()
  set(${out} ${targets} PARENT_SCOPE)
endfunction()

# Sets the private flags of a project target. Headers of other modules come from their libraries.
function(_ostraka_own target)
  target_include_directories(${target} PRIVATE ${CMAKE_SOURCE_DIR}/src)
  target_link_libraries(${target} PRIVATE ostraka::build ostraka::warnings ostraka::sanitizers
                                          ostraka::hardening)
endfunction()

# Defines a GoogleTest executable with one ctest entry per TEST. RapidCheck properties get the same
# thousand cases in every run; run the executable directly for other cases. Test names omit
# parameter values, which for most types would be addresses.
function(_ostraka_gtest target prefix labels)
  ostraka_require_external(GTest::gmock GTest::gtest_main)
  _ostraka_own(${target})
  ostraka_use_precompiled(${target} ostraka_precompiled_test)
  target_link_libraries(${target} PRIVATE ostraka::test_code GTest::gmock GTest::gtest_main)
  include(GoogleTest)
  gtest_discover_tests(
    ${target}
    DISCOVERY_MODE PRE_TEST
    NO_PRETTY_VALUES
    TEST_PREFIX "${prefix}."
    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
    PROPERTIES LABELS "${labels}" ENVIRONMENT "RC_PARAMS=seed=1 max_success=1000")
endfunction()

# Checks that each header is self-contained. Batched builds compile headers in groups that cannot
# hide a missing include (_ostraka_check_headers_in_groups). In other builds, a header with a source
# of the same name is covered by that source, which the style test requires to include it first;
# every other header gets a generated source. Compiling each source alone also finds an include that
# only the other sources of its batch supply.
function(_ostraka_check_headers id)
  cmake_parse_arguments(ARG "" "" "HEADERS;SOURCES;LIBRARIES" ${ARGN})
  if(ARG_SOURCES AND NOT OSTRAKA_UNITE)
    add_dependencies(check_headers ostraka_${id})
    foreach(source IN LISTS ARG_SOURCES)
      string(REGEX REPLACE "\\.cc$" ".h" header ${source})
      list(REMOVE_ITEM ARG_HEADERS ${header})
    endforeach()
  endif()
  set(headers "")
  foreach(header IN LISTS ARG_HEADERS)
    cmake_path(ABSOLUTE_PATH header BASE_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR} NORMALIZE)
    cmake_path(RELATIVE_PATH header BASE_DIRECTORY ${CMAKE_SOURCE_DIR}/src)
    list(APPEND headers ${header})
  endforeach()
  if(OSTRAKA_UNITE)
    set_property(GLOBAL APPEND PROPERTY OSTRAKA_HEADERS ${headers})
    set_property(GLOBAL APPEND PROPERTY OSTRAKA_HEADER_LIBRARIES ostraka_${id} ${ARG_LIBRARIES})
  elseif(headers)
    _ostraka_headers_target(ostraka_${id}_headers "${headers}" ostraka_${id} ${ARG_LIBRARIES})
  endif()
endfunction()

# _ostraka_headers_target(<target> "<files>" <library>…): compiles one generated source for each
# element of <files>, which is a header or a comma-separated group of headers.
function(_ostraka_headers_target target files)
  set(sources "")
  foreach(file IN LISTS files)
    string(REPLACE "," ";" headers "${file}")
    list(GET headers 0 first)
    list(TRANSFORM headers PREPEND "#include \"")
    list(TRANSFORM headers APPEND "\"\n")
    list(JOIN headers "" text)
    set(source ${CMAKE_CURRENT_BINARY_DIR}/header_check/${first}.cc)
    file(CONFIGURE OUTPUT ${source} CONTENT "${text}")
    list(APPEND sources ${source})
  endforeach()
  add_library(${target} OBJECT EXCLUDE_FROM_ALL ${sources})
  target_compile_options(${target} PRIVATE -fsyntax-only)  # no output, so every build checks all
  _ostraka_own(${target})
  ostraka_use_precompiled(${target} ostraka_precompiled)
  target_link_libraries(${target} PRIVATE ${ARGN})
  add_dependencies(check_headers ${target})
endfunction()

function(_ostraka_check_headers_in_groups)
  get_property(headers GLOBAL PROPERTY OSTRAKA_HEADERS)
  get_property(libraries GLOBAL PROPERTY OSTRAKA_HEADER_LIBRARIES)
  list(REMOVE_DUPLICATES libraries)
  list(JOIN OSTRAKA_PRECOMPILED_HEADERS "," known)
  execute_process(
    COMMAND ${OSTRAKA_PYTHON} -BS ${CMAKE_SOURCE_DIR}/cmake/header_groups.py ${CMAKE_SOURCE_DIR}/src
            "${known}" ${headers}
    OUTPUT_VARIABLE groups
    OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  string(REPLACE ";" "," groups "${groups}")
  string(REPLACE "\n" ";" groups "${groups}")
  _ostraka_headers_target(ostraka_headers "${groups}" ${libraries})
endfunction()

# In the fuzz preset a libFuzzer executable; elsewhere a replay of the corpus as a unit test.
function(_ostraka_fuzz module id file)
  cmake_parse_arguments(FUZZ "" "" "SOURCES;DEPS;EXTERNAL" ${ARGN})
  cmake_path(GET file STEM fuzz)
  set(corpus ${CMAKE_CURRENT_SOURCE_DIR}/testdata/fuzz_corpus/${fuzz})
  _ostraka_targets_of(deps ${module} ${FUZZ_DEPS})
  if(OSTRAKA_FUZZ)
    set(target ${id}_${fuzz})
    add_executable(${target} ${file} ${FUZZ_SOURCES})
    target_link_options(${target} PRIVATE -fsanitize=fuzzer)
    add_dependencies(fuzz_targets ${target})
    set(found ${CMAKE_CURRENT_BINARY_DIR}/found_corpus/${fuzz})
    file(MAKE_DIRECTORY ${found})
    set(dirs ${found})
    if(IS_DIRECTORY ${corpus})
      list(APPEND dirs ${corpus})
    endif()
    add_test(NAME fuzz.${module}.${fuzz}
             COMMAND ${target} -max_total_time=20 -timeout=5 -rss_limit_mb=2048
                     -artifact_prefix=${CMAKE_CURRENT_BINARY_DIR}/ ${dirs})
    set_tests_properties(fuzz.${module}.${fuzz} PROPERTIES LABELS fuzz)
  else()
    set(target ${id}_${fuzz}_replay)
    if(NOT TARGET ostraka_fuzz_replay)
      add_library(ostraka_fuzz_replay OBJECT ${CMAKE_SOURCE_DIR}/cmake/fuzz_replay_main.cc)
      _ostraka_own(ostraka_fuzz_replay)
      ostraka_use_precompiled(ostraka_fuzz_replay ostraka_precompiled)
    endif()
    add_executable(${target} ${file} ${FUZZ_SOURCES})
    ostraka_use_precompiled(${target} ostraka_precompiled_test)
    target_link_libraries(${target} PRIVATE ostraka::test_code ostraka_fuzz_replay)
    add_test(NAME fuzz_replay.${module}.${fuzz}
             COMMAND ${target} ${corpus} ${CMAKE_CURRENT_BINARY_DIR}/${fuzz}.last_input)
    set_tests_properties(fuzz_replay.${module}.${fuzz} PROPERTIES LABELS "unit")
  endif()
  _ostraka_own(${target})
  target_link_libraries(${target} PRIVATE ${deps} ${FUZZ_EXTERNAL})
endfunction()

# Compiles the sources of a module in batches (batches.py), so that shared headers are parsed and
# instantiated once. This halves the cost of a full build; incremental presets turn OSTRAKA_UNITE
# off. CMake's unity builds are not used: they embed absolute paths, which defeats ccache across
# work trees, and they require unique private names.
# _ostraka_unite(<target> <folder, relative to src> <file>…)
function(_ostraka_unite target folder)
  if(NOT OSTRAKA_UNITE)
    return()
  endif()
  execute_process(
    COMMAND ${OSTRAKA_PYTHON} -BS ${CMAKE_SOURCE_DIR}/cmake/batches.py ${OSTRAKA_BATCH_BYTES}
            ${ARGN}
    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
    OUTPUT_VARIABLE lines
    OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  string(REPLACE ";" "," lines "${lines}")
  string(REPLACE "\n" ";" lines "${lines}")
  set(number 0)
  foreach(line IN LISTS lines)
    string(REPLACE "," ";" batch "${line}")
    list(LENGTH batch length)
    if(length EQUAL 1)
      continue()
    endif()
    math(EXPR number "${number} + 1")
    set(text "")
    foreach(source IN LISTS batch)
      string(APPEND text "#include \"${folder}/${source}\"\n")
    endforeach()
    set_source_files_properties(${batch} PROPERTIES HEADER_FILE_ONLY ON)
    set(file ${CMAKE_CURRENT_BINARY_DIR}/united/${target}_${number}.cc)
    file(CONFIGURE OUTPUT ${file} CONTENT "${text}")
    target_sources(${target} PRIVATE ${file})
  endforeach()
endfunction()

function(_ostraka_library id module)
  cmake_parse_arguments(LIB "" "" "SOURCES;HEADERS;DEPS;EXTERNAL;PUBLIC_EXTERNAL" ${ARGN})
  _ostraka_targets_of(deps ${LIB_DEPS})
  ostraka_require_external(${LIB_EXTERNAL} ${LIB_PUBLIC_EXTERNAL})
  if(LIB_SOURCES)
    add_library(ostraka_${id} STATIC ${LIB_SOURCES})
    set(scope PUBLIC)
    _ostraka_own(ostraka_${id})
    if(OSTRAKA_SANITIZE
       AND NOT "${module}" IN_LIST OSTRAKA_HOT
       AND TARGET ostraka_precompiled_test)
      # Match the flags of the tests, whose precompiled headers are built for an executable.
      set_target_properties(ostraka_${id} PROPERTIES POSITION_INDEPENDENT_CODE OFF)
      target_compile_options(ostraka_${id} PRIVATE -fPIE)
      target_link_libraries(ostraka_${id} PRIVATE ostraka::test_code)
      ostraka_use_precompiled(ostraka_${id} ostraka_precompiled_test)
    else()
      ostraka_use_precompiled(ostraka_${id} ostraka_precompiled)
    endif()
    _ostraka_unite(ostraka_${id} ${module} ${LIB_SOURCES})
    target_link_libraries(ostraka_${id} PRIVATE ${LIB_EXTERNAL})
  else()
    add_library(ostraka_${id} INTERFACE)
    set(scope INTERFACE)
    target_link_libraries(ostraka_${id} INTERFACE ${LIB_EXTERNAL})
  endif()
  target_compile_features(ostraka_${id} ${scope} cxx_std_23)
  target_link_libraries(ostraka_${id} ${scope} ${deps} ${LIB_PUBLIC_EXTERNAL})
  target_sources(
    ostraka_${id}
    ${scope}
    FILE_SET HEADERS
    BASE_DIRS ${CMAKE_SOURCE_DIR}/src
    FILES ${LIB_HEADERS})
endfunction()

function(ostraka_module)
  set(lists SOURCES HEADERS INTERNAL_HEADERS DEPS EXTERNAL PUBLIC_EXTERNAL)
  list(APPEND lists TESTS TEST_DEPS TEST_EXTERNAL FUZZ FUZZ_SOURCES TEST_DATA)
  cmake_parse_arguments(ARG "" "NAME;LAYER" "${lists}" ${ARGN})
  if(ARG_UNPARSED_ARGUMENTS OR ARG_KEYWORDS_MISSING_VALUES)
    message(FATAL_ERROR "ostraka_module(${ARG_NAME}): not understood: ${ARG_UNPARSED_ARGUMENTS} "
                        "${ARG_KEYWORDS_MISSING_VALUES}")
  endif()
  if(NOT "${CMAKE_CURRENT_SOURCE_DIR}" STREQUAL "${CMAKE_SOURCE_DIR}/src/${ARG_NAME}")
    message(FATAL_ERROR "module '${ARG_NAME}' must stand in src/${ARG_NAME}")
  endif()
  _ostraka_check_edges("${ARG_NAME}" "${ARG_LAYER}" ${ARG_DEPS})
  _ostraka_check_test_edges("${ARG_NAME}" "${ARG_LAYER}" ${ARG_TEST_DEPS})
  foreach(data IN LISTS ARG_TEST_DATA)
    if(NOT EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${data})
      message(FATAL_ERROR "TEST_DATA of '${ARG_NAME}': ${data} does not exist")
    endif()
  endforeach()

  string(REPLACE "/" "_" id "${ARG_NAME}")
  _ostraka_record(module ${ARG_NAME} ${ARG_LAYER})
  foreach(dep IN LISTS ARG_DEPS)
    _ostraka_record(dep ${ARG_NAME} ${dep})
  endforeach()
  foreach(dep IN LISTS ARG_TEST_DEPS)
    _ostraka_record(test_dep ${ARG_NAME} ${dep})
  endforeach()
  _ostraka_record_files(source ${ARG_NAME} ${ARG_SOURCES})
  _ostraka_record_files(header ${ARG_NAME} ${ARG_HEADERS} ${ARG_INTERNAL_HEADERS})
  _ostraka_record_files(private ${ARG_NAME} ${ARG_INTERNAL_HEADERS})
  _ostraka_record_files(fuzz ${ARG_NAME} ${ARG_FUZZ} ${ARG_FUZZ_SOURCES})
  _ostraka_record_files(test ${ARG_NAME} ${ARG_TESTS})

  _ostraka_library(
    ${id}
    ${ARG_NAME}
    SOURCES ${ARG_SOURCES}
    HEADERS ${ARG_HEADERS}
    DEPS ${ARG_DEPS}
    EXTERNAL ${ARG_EXTERNAL}
    PUBLIC_EXTERNAL ${ARG_PUBLIC_EXTERNAL})
  add_library(ostraka::${id} ALIAS ostraka_${id})
  _ostraka_check_headers(
    ${id}
    HEADERS ${ARG_HEADERS} ${ARG_INTERNAL_HEADERS}
    SOURCES ${ARG_SOURCES}
    LIBRARIES ${ARG_EXTERNAL})
  if(NOT BUILD_TESTING)
    return()
  endif()

  foreach(file IN LISTS ARG_FUZZ)
    _ostraka_fuzz(${ARG_NAME} ${id} ${file} SOURCES ${ARG_FUZZ_SOURCES} DEPS ${ARG_TEST_DEPS}
                  EXTERNAL ${ARG_EXTERNAL})
  endforeach()
  if(OSTRAKA_FUZZ)
    return()
  endif()

  add_executable(${id}_link ${CMAKE_SOURCE_DIR}/cmake/link_test_main.cc)
  _ostraka_own(${id}_link)
  if(ARG_SOURCES)
    target_link_libraries(${id}_link PRIVATE $<LINK_LIBRARY:WHOLE_ARCHIVE,ostraka_${id}>)
  else()
    target_link_libraries(${id}_link PRIVATE ostraka_${id})
  endif()
  add_test(NAME link.${ARG_NAME} COMMAND ${id}_link)
  set_tests_properties(link.${ARG_NAME} PROPERTIES LABELS unit)

  # Tests that count allocations replace operator new, and so does TSan.
  if("${OSTRAKA_SANITIZE}" STREQUAL "thread")
    list(FILTER ARG_TESTS EXCLUDE REGEX "allocation_test\\.cc$")
  endif()
  if(ARG_TESTS)
    add_executable(${id}_test ${ARG_TESTS})
    list(REMOVE_ITEM ARG_TESTS ${ARG_FUZZ_SOURCES})  # also compiled for other programs
    list(FILTER ARG_TESTS INCLUDE REGEX "\\.cc$")
    _ostraka_unite(${id}_test ${ARG_NAME} ${ARG_TESTS})
    _ostraka_targets_of(test_deps ${ARG_TEST_DEPS})
    ostraka_require_external(${ARG_TEST_EXTERNAL})
    target_link_libraries(${id}_test PRIVATE ostraka_${id} ${test_deps} ${ARG_TEST_EXTERNAL}
                                             ${ARG_EXTERNAL})
    _ostraka_gtest(${id}_test ${ARG_NAME} unit)
  endif()
endfunction()

# Defines a program: ostraka_binary(NAME ostraka MODULE cli SOURCES main.cc). It belongs to a module
# and links only that module.
function(ostraka_binary)
  cmake_parse_arguments(ARG "" "NAME;MODULE" "SOURCES;EXTERNAL" ${ARGN})
  _ostraka_record_files(source ${ARG_MODULE} ${ARG_SOURCES})
  ostraka_require_external(${ARG_EXTERNAL})
  _ostraka_targets_of(module_target ${ARG_MODULE})
  add_executable(${ARG_NAME} ${ARG_SOURCES})
  _ostraka_own(${ARG_NAME})
  target_link_libraries(${ARG_NAME} PRIVATE ${module_target} ${ARG_EXTERNAL})
  if(OSTRAKA_FUZZ)
    set_target_properties(${ARG_NAME} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endfunction()

# A test over several modules, in tests/: ostraka_test(NAME x SOURCES … DEPS … LABELS sim).
function(ostraka_test)
  cmake_parse_arguments(ARG "" "NAME" "SOURCES;DEPS;EXTERNAL;LABELS" ${ARGN})
  if(NOT BUILD_TESTING OR OSTRAKA_FUZZ)
    return()
  endif()
  _ostraka_record_files(test tests/${ARG_NAME} ${ARG_SOURCES})
  ostraka_require_external(${ARG_EXTERNAL})
  _ostraka_targets_of(deps ${ARG_DEPS})
  add_executable(${ARG_NAME}_test ${ARG_SOURCES})
  cmake_path(RELATIVE_PATH CMAKE_CURRENT_SOURCE_DIR BASE_DIRECTORY ${CMAKE_SOURCE_DIR}/src
             OUTPUT_VARIABLE folder)
  _ostraka_unite(${ARG_NAME}_test ${folder} ${ARG_SOURCES})
  target_link_libraries(${ARG_NAME}_test PRIVATE ${deps} ${ARG_EXTERNAL})
  _ostraka_gtest(${ARG_NAME}_test ${ARG_NAME} "${ARG_LABELS}")
endfunction()

# Writes the manifest that the style and include tests read. The top CMakeLists.txt calls it last.
function(ostraka_finish)
  if(OSTRAKA_UNITE)
    _ostraka_check_headers_in_groups()
  endif()
  get_property(manifest GLOBAL PROPERTY OSTRAKA_MANIFEST)
  file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/ostraka_manifest.txt CONTENT "${manifest}" @ONLY)
endfunction()
