ostraka_module(
  NAME cli/terminal
  LAYER 5b
  SOURCES
    printable.cc
    progress.cc
    report.cc
  HEADERS
    printable.h
    progress.h
    report.h
  TESTS
    printable_test.cc
  EXTERNAL fmt::fmt)
