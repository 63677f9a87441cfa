ostraka_module(
  NAME store
  LAYER 3c
  SOURCES internal/acquaintances.cc internal/checkpointer.cc internal/deletions.cc
          internal/engine_replacement.cc internal/log_rest.cc
          internal/quarantine.cc internal/recovery.cc internal/repair.cc internal/rollback.cc
          internal/scrubber.cc internal/silence.cc
          internal/snapshot_bounds.cc internal/staged_snapshot.cc
          internal/snapshot_frame.cc internal/snapshot_receiver.cc internal/snapshot_sender.cc
          internal/store_impl.cc internal/successions.cc internal/wake_queue.cc salvage.cc store.cc
          piece_salvage.cc
  HEADERS integrity_status.h options.h piece_salvage.h salvage.h shared_bytes.h store.h
  INTERNAL_HEADERS internal/absorber_search.h internal/acquaintances.h internal/budgets.h
                   internal/checkpointer.h
                   internal/context.h internal/engine_replacement.h internal/quarantine.h internal/salvage_entries.h
                   internal/deletions.h internal/log_rest.h internal/peer_link.h internal/recovery.h internal/repair.h
                   internal/scrubber.h internal/shard_walk.h internal/silence.h internal/snapshot_frame.h
                   internal/snapshot_bounds.h internal/snapshot_receiver.h
                   internal/rollback.h internal/staged_snapshot.h
                   internal/snapshot_sender.h internal/store_impl.h
                   internal/successions.h internal/wake_queue.h
  DEPS base model port codec protocol/core protocol/engines protocol/quorum replica peer kv
  TESTS absorber_search_test.cc acquaintances_test.cc cluster_test.cc engines_test.cc
        founding_test.cc many_shards_test.cc
        newcomer_test.cc
        repair_test.cc
        salvage_test.cc scripts_test.cc
        sleep_test.cc sleeping_reads_test.cc snapshot_crash_test.cc snapshot_frame_test.cc wake_test.cc
        cluster_world_test.cc cluster_world_test.h slow_engine_test.h
  TEST_DEPS engine_memory sim_ports wal
  FUZZ snapshot_frame_fuzz.cc)
