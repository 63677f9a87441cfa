ostraka_module(
  NAME protocol/multi_paxos
  LAYER 1b
  SOURCES admission.cc
          invariant_checks.cc
          invariants.cc
          membership.cc
          multi_paxos.cc
          probe.cc
          shadow_slots.cc
          slot_log.cc
          step_accept.cc
          step_election.cc
          step_flow.cc
          step_phase1.cc
          step_reads.cc
          step_snapshot.cc
          step_transfer.cc
          trace.cc
  HEADERS invariants.h multi_paxos.h probe.h state.h types.h
  INTERNAL_HEADERS internal/admission.h internal/quorum_value.h internal/shadow_slots.h
                   internal/slot_log.h
  DEPS base model protocol/core protocol/quorum
  EXTERNAL fmt::fmt
  TESTS allocation_test.cc
        conformance_test.cc
        engine_test.cc
        hostile_test.cc
        planted_bug_test.cc
        random_test.cc
        scenario_test.cc
        testing/hostile.h
        testing/single_node_harness.h
  FUZZ hostile_peer_fuzz.cc
  TEST_DEPS protocol/testing
  TEST_DATA testdata)
