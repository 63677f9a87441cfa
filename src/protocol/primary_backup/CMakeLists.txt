ostraka_module(
  NAME protocol/primary_backup
  LAYER 1b
  SOURCES primary_backup.cc
          invariants.cc
          probe.cc
          step_backup.cc
          step_in_sync.cc
          step_flow.cc
          step_primary.cc
          step_reads.cc
          step_rules.cc
          step_failover.cc
  HEADERS primary_backup.h invariants.h probe.h state.h types.h
  DEPS base model protocol/core
  EXTERNAL fmt::fmt
  TESTS hostile_test.cc modes_test.cc random_test.cc testing/hostile.h testing/rules.h
  FUZZ hostile_peer_fuzz.cc
  TEST_DEPS protocol/testing
  TEST_DATA testdata)
