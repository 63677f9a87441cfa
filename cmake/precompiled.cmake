# Precompiles third-party headers, whose parsing is more than half of the cost of a file. The preset
# tidy does not use them, so that its header checks find missing includes.
#
# CMake's own precompiled headers embed the build directory, which defeats ccache across work trees.
# These refer only to system headers.
set(OSTRAKA_PRECOMPILED_HEADERS
    algorithm array charconv cstdint cstring deque functional limits map memory optional set span
    string string_view utility variant vector fmt/format.h)

# ostraka_precompile(<name> [EXTERNAL <target>…] [HEADERS <header>…])
function(_ostraka_precompile name)
  cmake_parse_arguments(ARG "" "" "EXTERNAL;HEADERS" ${ARGN})
  ostraka_require_external(${ARG_EXTERNAL})
  add_library(${name}_object OBJECT /usr/include/assert.h)
  _ostraka_own(${name}_object)
  target_link_libraries(${name}_object PRIVATE ${ARG_EXTERNAL})
  # Instantiate the headers' own templates here, which saves 0.3 to 0.8 seconds per file.
  target_compile_options(${name}_object PRIVATE -x c++-header -fpch-instantiate-templates)
  foreach(header IN LISTS ARG_HEADERS)
    target_compile_options(${name}_object PRIVATE "SHELL:-include ${header}")
  endforeach()
  # Copy with a custom command: its output exists before dependent targets compile, whereas an
  # object file may not.
  set(file ${CMAKE_BINARY_DIR}/${name}.pch)
  add_custom_command(
    OUTPUT ${file}
    COMMAND ${CMAKE_COMMAND} -E copy $<TARGET_OBJECTS:${name}_object> ${file}
    DEPENDS $<TARGET_OBJECTS:${name}_object>
    VERBATIM)
  add_custom_target(${name} DEPENDS ${file})
endfunction()

function(ostraka_use_precompiled target name)
  if(TARGET ${name})
    add_dependencies(${target} ${name})
    target_compile_options(${target} PRIVATE "SHELL:-include-pch ${CMAKE_BINARY_DIR}/${name}.pch")
  endif()
endfunction()

if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND NOT CMAKE_DISABLE_PRECOMPILE_HEADERS)
  set_source_files_properties(/usr/include/assert.h PROPERTIES LANGUAGE CXX)
  _ostraka_precompile(ostraka_precompiled EXTERNAL fmt::fmt HEADERS ${OSTRAKA_PRECOMPILED_HEADERS})
  if(BUILD_TESTING AND NOT OSTRAKA_FUZZ)
    # Under sanitizers, most modules use this one too.
    _ostraka_precompile(
      ostraka_precompiled_test
      EXTERNAL ostraka::test_code fmt::fmt GTest::gtest
      HEADERS ${OSTRAKA_PRECOMPILED_HEADERS} chrono coroutine expected list ranges fmt/ranges.h
              nlohmann/json.hpp gtest/gtest.h gmock/gmock.h)
    # Tests are executables, so match their -fPIE.
    set_target_properties(ostraka_precompiled_test_object PROPERTIES POSITION_INDEPENDENT_CODE OFF)
    target_compile_options(ostraka_precompiled_test_object PRIVATE -fPIE)
  endif()
endif()
