ostraka_module(
  NAME protocol/core
  LAYER 1a
  SOURCES admission.cc
          append_tokens.cc
          invariants/common_invariants.cc
          effects.cc
          election.cc
          invariants/engine_probe.cc
          invariants/issued_writes.cc
          reads/lease.cc
          log.cc
          membership.cc
          message.cc
          reads/read_index.cc
          reads/read_queues.cc
          invariants/shadow_log.cc
          transfer.cc
  HEADERS admission.h
          append_tokens.h
          invariants/cluster_invariants.h
          invariants/common_invariants.h
          effects.h
          election.h
          invariants/engine_probe.h
          event.h
          flow/in_flight.h
          invariants/issued_writes.h
          lazy_timer.h
          reads/lease.h
          log.h
          membership.h
          message.h
          flow/progress.h
          flow/removed_peers.h
          protocol.h
          reads/read_index.h
          reads/read_queues.h
          ring.h
          invariants/shadow_log.h
          reported_state.h
          flow/trailing.h
          transfer.h
  DEPS base model
  TESTS append_tokens_test.cc
        invariants/common_invariants_test.cc
        election_test.cc
        flow/in_flight_test.cc
        invariants/issued_writes_test.cc
        reads/lease_test.cc
        log_test.cc
        membership_test.cc
        flow/progress_test.cc
        reads/read_index_test.cc
        reads/read_queues_test.cc
        flow/trailing_test.cc
        transfer_test.cc)
