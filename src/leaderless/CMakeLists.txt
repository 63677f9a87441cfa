ostraka_module(
  NAME leaderless
  LAYER 4a
  SOURCES
    internal/anti_entropy.cc
    internal/client_session.cc
    internal/context.cc
    internal/coordinator.cc
    internal/gossip.cc
    internal/hand_off.cc
    internal/journal.cc
    internal/key_walk.cc
    internal/outbox.cc
    internal/reaper.cc
    internal/responder.cc
    internal/rows.cc
    internal/shelf.cc
    internal/stored_state.cc
    key_commands.cc
    layout.cc
    merkle_tree.cc
    messages.cc
    owners.cc
    quorum.cc
    record.cc
    report.cc
    service.cc
  HEADERS
    calm.h
    environment.h
    key_commands.h
    layout.h
    liveness.h
    merkle_tree.h
    messages.h
    owners.h
    quorum.h
    record.h
    report.h
    service.h
  INTERNAL_HEADERS
    internal/anti_entropy.h
    internal/client_session.h
    internal/context.h
    internal/coordinator.h
    internal/gossip.h
    internal/hand_off.h
    internal/journal.h
    internal/key_walk.h
    internal/outbox.h
    internal/reaper.h
    internal/responder.h
    internal/rows.h
    internal/shelf.h
    internal/stored_state.h
    internal/sync_watch.h
  DEPS base model port codec protocol/core protocol/ring protocol/swim peer router
  EXTERNAL fmt::fmt
  TESTS
    calm_test.cc
    key_commands_test.cc
    liveness_test.cc
    owners_test.cc
    quorum_test.cc
    record_test.cc
    stored_state_test.cc
    sync_watch_test.cc
  TEST_DEPS engine_memory sim_ports wal
  TEST_EXTERNAL rapidcheck
  FUZZ formats_fuzz.cc)
