ostraka_module(
  NAME platform/file
  LAYER 2
  SOURCES posix_file_system.cc
  HEADERS posix_file_system.h
  DEPS base port
  EXTERNAL fmt::fmt
  TESTS posix_file_system_test.cc)
