ostraka_module(
  NAME protocol/raft
  LAYER 1b
  SOURCES admission.cc
          invariants.cc
          membership.cc
          probe.cc
          raft.cc
          step_election.cc
          step_flow.cc
          step_heartbeats.cc
          step_reads.cc
          step_replication.cc
          step_snapshot.cc
          step_transfer.cc
          trace.cc
  HEADERS invariants.h probe.h raft.h state.h types.h
  INTERNAL_HEADERS internal/admission.h internal/quorum_value.h
  DEPS base model protocol/core protocol/quorum
  EXTERNAL fmt::fmt
  TESTS allocation_test.cc
        conformance_test.cc
        hostile_test.cc
        pause_test.cc
        planted_bug_test.cc
        paper_test.cc
        random_test.cc
        scenario_test.cc
        slow_link_test.cc
        thesis_test.cc
        testing/hostile.h
        testing/single_node_harness.h
  FUZZ hostile_peer_fuzz.cc schedule_fuzz.cc
  TEST_DEPS protocol/testing
  TEST_DATA testdata)
