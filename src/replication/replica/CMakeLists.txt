ostraka_module(
  NAME replication/replica
  LAYER 3b
  SOURCES driver/apply_loop.cc clock/suspend_detector.cc driver/replica_impl.cc driver/replica_effects.cc
          driver/protocol_timers.cc driver/snapshot_installer.cc health/health.cc
          log/log_retention.cc log/log_writer.cc quiescence/quiescence.cc reads/read_dispatcher.cc
          proposals/group_commit.cc proposals/proposal_queue.cc proposals/proposal_queue_scripts.cc
          proposals/table_gate.cc
          scripts/script_round.cc scripts/script_view.cc scripts/suspending_dry_run.cc proposals/primary_backup_commands.cc
          driver/leader_maintenance.cc log/log_cache.cc clock/log_clock.cc driver/outbox.cc clock/peer_clocks.cc
          reads/read_index_frame.cc reads/reads.cc reads/stale_reads.cc reads/term_check.cc
          clock/clock_fence.cc membership_target.cc clock/node_clocks.cc quiescence/node_leases.cc quiescence/node_promises.cc replica.cc
          reactor_services.cc driver/eviction.cc
  HEADERS quiescence/active_shards.h clock/clock_fence.h initial_log.h listener.h membership_target.h clock/node_clocks.h quiescence/node_leases.h quiescence/node_promises.h options.h read.h replica.h
          log/log_retention.h proposals/group_commit.h proposals/write_throttle.h main_reactor.h reactor_services.h reads/read_index_frame.h
  INTERNAL_HEADERS driver/apply_loop.h driver/borrowed_effects.h clock/suspend_detector.h driver/timer_alignment.h driver/replica_impl.h driver/deferred.h driver/driver.h
                   proposals/table_gate.h
                   proposals/expected_command.h proposals/proposal_queue.h driver/leader_maintenance.h log/log_cache.h
                   clock/log_clock.h driver/outbox.h clock/peer_clocks.h proposals/open_entry.h clock/protocol_clock.h clock/lease_stamps.h
                   driver/exclusive_step.h driver/eviction.h proposals/primary_backup_commands.h
                   reads/reads.h driver/ring_queue.h scripts/script_round.h scripts/script_view.h scripts/suspending_dry_run.h reads/stale_reads.h
                   driver/protocol_timers.h driver/snapshot_installer.h health/health.h
                   log/log_writer.h quiescence/quiescence.h reads/read_dispatcher.h reads/term_check.h driver/replica_state.h
  DEPS base model port codec protocol/core protocol/clock storage/kv
  TESTS allocation_test.cc clock/clock_fence_test.cc clock/clock_test.cc reads/driver_reads_test.cc driver/driver_test.cc proposals/expected_command_test.cc reads/expiry_test.cc health/health_test.cc health/mvcc_flush_test.cc clock/node_clocks_test.cc quiescence/node_promises_test.cc driver/outbox_test.cc parts_test.cc scripts/script_test.cc
        proposals/group_commit_test.cc shared_bounds_test.cc testing/driver_world_test.h testing/memory_log_test.h
        reads/cold_reads_test.cc reads/outage_reads_test.cc scripts/long_command_test.cc
        scripts/script_runner_test.h testing/scripted_protocol_test.h
  TEST_DEPS platform/engine_memory platform/sim_ports
  FUZZ read_index_frame_fuzz.cc)
