ostraka_module(
  NAME protocol/zab
  LAYER 1b
  SOURCES admission.cc
          invariants.cc
          membership.cc
          probe.cc
          step_broadcast.cc
          step_discovery.cc
          step_election.cc
          step_flow.cc
          step_reads.cc
          step_snapshot.cc
          step_synchronisation.cc
          step_transfer.cc
          trace.cc
          zab.cc
  HEADERS invariants.h probe.h state.h types.h zab.h
  INTERNAL_HEADERS internal/admission.h internal/quorum_value.h
  DEPS base model protocol/core protocol/quorum
  EXTERNAL fmt::fmt
  TESTS allocation_test.cc
        conformance_test.cc
        hostile_test.cc
        planted_bug_test.cc
        paper_test.cc
        random_test.cc
        scenario_test.cc
        testing/hostile.h
        testing/single_node_harness.h
        testing/small_epochs.h
  FUZZ hostile_peer_fuzz.cc
  TEST_DEPS protocol/testing
  TEST_DATA testdata)
