ostraka_module(
  NAME replica
  LAYER 3b
  SOURCES internal/apply_loop.cc internal/clock_watch.cc internal/replica_impl.cc internal/replica_effects.cc
          driver/protocol_timers.cc driver/snapshot_installer.cc health/health.cc
          log/log_writer.cc quiescence/quiescence.cc reads/read_dispatcher.cc
          internal/intake.cc internal/intake_scripts.cc
          internal/script_round.cc internal/script_view.cc internal/appointed_commands.cc
          internal/leader_work.cc internal/log_cache.cc internal/log_clock.cc internal/outbox.cc internal/peer_clocks.cc
          internal/read_index_frame.cc internal/reads.cc internal/stale_reads.cc
          clock_fence.cc membership_target.cc node_clocks.cc node_leases.cc node_promises.cc replica.cc
  HEADERS awake_shards.h clock_fence.h founding.h listener.h membership_target.h node_clocks.h node_leases.h node_promises.h options.h replica.h
  INTERNAL_HEADERS internal/apply_loop.h internal/clock_watch.h internal/common_turn.h internal/replica_impl.h internal/deferred.h internal/driver.h
                   internal/expected_command.h internal/intake.h internal/leader_work.h internal/log_cache.h
                   internal/log_clock.h internal/outbox.h internal/peer_clocks.h internal/open_entry.h internal/protocol_clock.h
                   internal/read_index_frame.h internal/appointed_commands.h
                   internal/reads.h internal/ring_queue.h internal/script_round.h internal/script_view.h internal/stale_reads.h
                   driver/protocol_timers.h driver/snapshot_installer.h health/health.h
                   log/log_writer.h quiescence/quiescence.h reads/read_dispatcher.h driver/replica_state.h
  DEPS base model port codec protocol/core protocol/clock kv
  TESTS allocation_test.cc clock_fence_test.cc clock_test.cc driver_reads_test.cc driver_test.cc expected_command_test.cc expiry_test.cc fitness_test.cc kept_flush_test.cc node_clocks_test.cc node_promises_test.cc outbox_test.cc parts_test.cc script_test.cc
        shared_bounds_test.cc driver_world_test.h memory_log_test.h
        script_runner_test.h scripted_protocol_test.h
  TEST_DEPS engine_memory sim_ports
  FUZZ read_index_frame_fuzz.cc)
