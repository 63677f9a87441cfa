# The interface targets that carry every compiler and linker flag of the project.

add_library(ostraka_warnings INTERFACE)
add_library(ostraka::warnings ALIAS ostraka_warnings)
target_compile_options(
  ostraka_warnings INTERFACE -Wall -Wextra -Wpedantic -Wconversion -Wnon-virtual-dtor
                             -Woverloaded-virtual -Wimplicit-fallthrough -Wswitch-enum
                             $<$<BOOL:${OSTRAKA_WERROR}>:-Werror>)
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  # GCC's versions of these also report `condition ? 1 : 0` and the casts in OpenSSL's macros.
  target_compile_options(ostraka_warnings INTERFACE -Wshadow -Wsign-conversion -Wold-style-cast
                                                    -Wthread-safety)
else()
  # GCC takes the sources of a batch for headers, and loses track of values in std::optional and in
  # coroutine frames.
  target_compile_options(ostraka_warnings INTERFACE -Wno-subobject-linkage -Wno-maybe-uninitialized)
endif()

add_library(ostraka_sanitizers INTERFACE)
add_library(ostraka::sanitizers ALIAS ostraka_sanitizers)
if(OSTRAKA_SANITIZE)
  set(sanitize_flags -fsanitize=${OSTRAKA_SANITIZE} -fno-sanitize-recover=all
                     -fno-omit-frame-pointer)
  target_compile_options(ostraka_sanitizers INTERFACE ${sanitize_flags})
  target_link_options(ostraka_sanitizers INTERFACE ${sanitize_flags})
  # Use a relative path, so that ccache works across work trees.
  configure_file(${CMAKE_CURRENT_LIST_DIR}/not_sanitized.txt not_sanitized.txt COPYONLY)
  target_compile_options(ostraka_sanitizers INTERFACE -fsanitize-ignorelist=not_sanitized.txt)
endif()
if(OSTRAKA_FUZZ)
  target_compile_options(ostraka_sanitizers INTERFACE -fsanitize=fuzzer-no-link)
endif()

# Flags for test code. Under sanitizers, optimising it costs more time than it saves.
add_library(ostraka_test_code INTERFACE)
add_library(ostraka::test_code ALIAS ostraka_test_code)
if(OSTRAKA_SANITIZE)
  target_compile_options(ostraka_test_code INTERFACE -O0)
endif()

# Hardening. Library assertions are always on. The other options apply only without sanitizers, and
# _FORTIFY_SOURCE only in optimised builds.
add_library(ostraka_hardening INTERFACE)
add_library(ostraka::hardening ALIAS ostraka_hardening)
target_compile_definitions(ostraka_hardening INTERFACE _GLIBCXX_ASSERTIONS)
if(NOT OSTRAKA_SANITIZE AND NOT OSTRAKA_FUZZ)
  target_compile_options(
    ostraka_hardening
    INTERFACE -fstack-protector-strong
              $<$<NOT:$<CONFIG:Debug>>:-U_FORTIFY_SOURCE>
              $<$<NOT:$<CONFIG:Debug>>:-D_FORTIFY_SOURCE=2>)
  target_link_options(ostraka_hardening INTERFACE
                      $<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-pie> LINKER:-z,relro
                      LINKER:-z,now)
endif()

# Flags for every project target: machine-independent paths, the linker, and threads.
add_library(ostraka_build INTERFACE)
add_library(ostraka::build ALIAS ostraka_build)
target_compile_options(
  ostraka_build INTERFACE -ffile-prefix-map=${CMAKE_SOURCE_DIR}=.
                          "$<$<CXX_COMPILER_ID:Clang>:SHELL:-Xclang -fno-pch-timestamp>")
# GCC passes from one coroutine to the next by a tail call only with this option, which -O2 implies.
target_compile_options(ostraka_build INTERFACE $<$<CXX_COMPILER_ID:GNU>:-foptimize-sibling-calls>)
find_program(OSTRAKA_LLD NAMES ld.lld-19 ld.lld)
find_program(OSTRAKA_MOLD mold)
if(OSTRAKA_LLD)
  target_link_options(ostraka_build INTERFACE $<$<CXX_COMPILER_ID:Clang>:--ld-path=${OSTRAKA_LLD}>)
elseif(OSTRAKA_MOLD)
  target_link_options(ostraka_build INTERFACE $<$<CXX_COMPILER_ID:Clang>:--ld-path=${OSTRAKA_MOLD}>)
endif()
find_package(Threads REQUIRED)
target_link_libraries(ostraka_build INTERFACE Threads::Threads)
