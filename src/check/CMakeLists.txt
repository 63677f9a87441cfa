ostraka_module(
  NAME check
  LAYER 1b
  SOURCES
    elements.cc
    internal/search.cc
    linearizability.cc
  HEADERS
    elements.h
    history.h
    linearizability.h
  INTERNAL_HEADERS
    internal/search.h
  DEPS base
  TESTS
    elements_test.cc
    linearizability_test.cc)
