ostraka_module(
  NAME protocol/appointed
  LAYER 1b
  SOURCES appointed.cc
          invariants.cc
          probe.cc
          step_backup.cc
          step_counting.cc
          step_flow.cc
          step_primary.cc
          step_reads.cc
          step_takeover.cc
  HEADERS appointed.h invariants.h probe.h state.h types.h
  DEPS base model protocol/core
  EXTERNAL fmt::fmt
  TESTS hostile_test.cc modes_test.cc random_test.cc testing/hostile.h testing/rules.h
  FUZZ hostile_peer_fuzz.cc
  TEST_DEPS protocol/testing
  TEST_DATA testdata)
