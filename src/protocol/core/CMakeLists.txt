ostraka_module(
  NAME protocol/core
  LAYER 1a
  SOURCES admission.cc
          append_tokens.cc
          common_invariants.cc
          effects.cc
          election.cc
          engine_probe.cc
          issued_writes.cc
          lease.cc
          log.cc
          membership.cc
          message.cc
          read_index.cc
          reads.cc
          shadow_log.cc
          transfer.cc
  HEADERS admission.h
          append_tokens.h
          cluster_invariants.h
          common_invariants.h
          effects.h
          election.h
          engine_probe.h
          event.h
          in_flight.h
          issued_writes.h
          lazy_timer.h
          lease.h
          log.h
          membership.h
          message.h
          progress.h
          protocol.h
          read_index.h
          reads.h
          ring.h
          shadow_log.h
          told.h
          trailing.h
          transfer.h
  DEPS base model
  TESTS append_tokens_test.cc
        common_invariants_test.cc
        election_test.cc
        in_flight_test.cc
        issued_writes_test.cc
        lease_test.cc
        log_test.cc
        membership_test.cc
        progress_test.cc
        read_index_test.cc
        reads_test.cc
        trailing_test.cc
        transfer_test.cc)
