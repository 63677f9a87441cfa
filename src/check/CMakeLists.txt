ostraka_module(
  NAME check
  LAYER 1b
  SOURCES
    elements.cc
    internal/accesses.cc
    internal/cycle_report.cc
    internal/cycles.cc
    internal/dependencies.cc
    internal/reads.cc
    internal/registers.cc
    internal/search.cc
    internal/wording.cc
    linearizability.cc
    transactions.cc
  HEADERS
    elements.h
    history.h
    linearizability.h
    transactions.h
  INTERNAL_HEADERS
    internal/accesses.h
    internal/cycle_report.h
    internal/cycles.h
    internal/dependencies.h
    internal/graph.h
    internal/reads.h
    internal/registers.h
    internal/search.h
    internal/wording.h
  DEPS base
  TESTS
    elements_test.cc
    linearizability_test.cc
    transactions_property_test.cc
    transactions_test.cc)
