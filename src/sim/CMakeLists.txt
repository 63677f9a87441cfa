# The scenarios are compiled into the program.
set(scenario_names
    ack_power_loss
    backup_distant_nodes
    cache_eviction
    chain_repair
    chain_transactions
    change_stream
    clock_fence
    clock_fence_leaderless
    clocks
    clocks_late_ack
    clocks_paxos_late_ack
    clocks_rates
    clocks_rates_beyond_bound
    clocks_suspended
    cold_reads
    cold_transactions
    conditional_strings
    conversion_node_loss
    conversion_open_transactions
    conversion_random_faults
    conversion_standby
    damage_moves
    damage_repair
    damage_resharding
    damaged_learner
    dead_node_returns
    disk_full
    disk_full_reserve
    directory_copies
    election_long_links
    election_prevote
    election_removed_node
    election_stale_leader
    etcd_faults
    etcd_leader_changes
    etcd_recovery
    exactly_once_counters
    exactly_once_expired_retry
    exactly_once_leader_crashes
    exactly_once_session_expiry
    exactly_once_split
    fault_pairs
    fsync_failures
    frozen_leader
    frozen_nodes
    heartbeat_pauses
    incremental_backups
    large_values_heartbeats
    large_values_slow_links
    last_writer_skew
    leaderless_quorum_changes
    leaderless_rebalancing
    leaderless_sloppy_quorums
    leaderless_strict_quorums
    leaderless_substitutes
    leaderless_tombstones
    lease_connection_resets
    lease_promise
    lease_restarts
    lists_and_sets
    lists_and_sets_shard_changes
    lists_and_sets_snapshot
    log_replicas_changes
    long_lists
    lossy
    lost_admin_replies
    members
    membership_single_change
    membership_uncommitted_removal
    merge_crashes
    merge_random_faults
    merge_slow_links
    move_from_two_nodes
    move_power_loss
    move_power_others
    move_random_faults
    move_stale_controller
    move_target_disk_full
    mvcc_clock_skew
    mvcc_historical_reads
    mvcc_read_timestamps
    mvcc_skew_rejection
    mvcc_snapshot_timestamps
    no_faults
    one_vote_per_term
    operator_move_merge
    operator_node_down
    operator_split_merge
    overload
    parallel_scans
    partition_each_link_3
    partition_each_link_4
    partition_each_link_5
    partition_isolated_leader
    partition_minority
    partition_random
    partition_topologies
    paxos_ballots
    paxos_lease_promise
    paxos_log_gaps
    paxos_read_index
    paxos_snapshot_install
    paxos_transfer_lease
    pipelines_grouped
    pipelines_leader_changes
    pipelines_resharding
    placement_node_loss
    power_all
    primary_backup_availability
    primary_backup_performance
    primary_backup_protection
    primary_backup_replacement
    primary_backup_rule_changes
    queues
    queues_alive
    raft_old_term_commit
    read_index
    resharding_controller_failure
    resharding_no_faults
    resharding_random_faults
    restore_to_time
    ranges_shard_changes
    scans_shard_changes
    scripts
    sentinel_discovery
    session_all_keyspace_kinds
    session_leaderless
    session_shard_changes
    recover_cluster
    shared_checkpoints
    shared_crashes
    shared_shard_changes
    slow_disk_all_nodes
    slow_disk_leader
    sites_mesh
    sites_reseed
    sites_sessions
    snapshot_concurrent_streams
    snapshot_install
    snapshot_power_loss
    split_power_loss
    split_under_load
    standby_follow
    standby_leases
    standby_node_loss
    standby_pending_transaction
    standby_promotion
    standby_recovery
    standby_streams_and_sites
    standby_switchover
    standby_synchronous
    states_compared
    storm
    stream_consumer_groups
    subscribers
    swarm
    transfer_lease
    transfer_restarted
    ttl_clocks_set_back
    ttl_leader_changes
    ttl_short_locks
    ttl_slow_clock
    ttl_wall_clock_step
    two_layers_faults
    two_layers_takeover
    two_sites_failover
    two_sites_lagging
    two_sites_shard_changes
    txn_atomic_flush
    txn_observers
    txn_observers_faults
    txn_observers_snapshot
    txn_bank
    txn_clock_skew
    txn_commit_wait
    txn_coordinator_failure
    txn_coordinator_paused
    txn_disk_full
    txn_flush_reserve
    txn_handles
    txn_interactive
    txn_mixed_keyspaces
    txn_parallel_commit_failure
    txn_parallel_commit_late_prepare
    txn_parallel_commit_records
    txn_pipeline_batches
    txn_pipelines
    txn_script_batches
    txn_shard_changes
    txn_shard_locks
    txn_snapshot_isolation
    upgrade_downgrade_race
    upgrade_rolling
    upgrade_unknown_entry
    vote_damaged
    vote_power_loss
    wal_damaged
    wal_damaged_single_node
    wal_last_sector
    wiped_voter
    wiped_voter_old_flags
    zab_dropped
    zab_kept
    zab_lagging
    zab_overflow)
set(entries "")
foreach(name IN LISTS scenario_names)
  set(file ${CMAKE_CURRENT_SOURCE_DIR}/scenarios/${name}.scn)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
  file(READ ${file} text)
  string(APPEND entries "      {\"${name}\", R\"scenario(${text})scenario\"},\n")
endforeach()
set(generated ${CMAKE_CURRENT_BINARY_DIR}/builtin_scenarios.cc)
file(CONFIGURE OUTPUT ${generated} @ONLY CONTENT "// Generated from src/sim/scenarios.
#include \"sim/scenario.h\"

namespace ostraka::sim {

const std::vector<std::pair<std::string, std::string_view>>& builtin_scenarios() {
  static const std::vector<std::pair<std::string, std::string_view>> kAll{
@entries@  };
  return kAll;
}

}  // namespace ostraka::sim
")

# So are the lesson pages: docs/lab/NAME.md for LESSON_lesson.h.
set(generated_pages "")
set(lessons shard transaction recovery)
set(lesson_pages shards transactions two_layers)
foreach(lesson name IN ZIP_LISTS lessons lesson_pages)
  set(page ${CMAKE_SOURCE_DIR}/docs/lab/${name}.md)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${page})
  file(READ ${page} text)
  set(generated_page ${CMAKE_CURRENT_BINARY_DIR}/${lesson}_lesson_page.cc)
  list(APPEND generated_pages ${generated_page})
  file(CONFIGURE OUTPUT ${generated_page} @ONLY CONTENT "// Generated from docs/lab/@name@.md.
#include \"sim/lessons/@lesson@_lesson.h\"

namespace ostraka::sim {

std::string_view @lesson@_lesson_page() { return R\"page(@text@)page\"; }

}  // namespace ostraka::sim
")
endforeach()

ostraka_module(
  NAME sim
  LAYER 5b
  SOURCES
    client.cc
    engines.cc
    faults/faults.cc
    workloads/txn/append_workload.cc
    workloads/txn/backup_workload.cc
    workloads/txn/restore_workload.cc
    workloads/txn/scanned_bank_workload.cc
    workloads/txn/bank_workload.cc
    workloads/txn/ticket_workload.cc
    workloads/bulk_workload.cc
    workloads/cart_workload.cc
    workloads/change_stream_workload.cc
    workloads/txn/sequential_write_workload.cc
    faults/compound_faults.cc
    faults/resharding.cc
    workloads/list_set_workload.cc
    workloads/model/list_steps.cc
    workloads/model/model_workload.cc
    workloads/model/string_steps.cc
    workloads/sentinel_workload.cc
    workloads/etcd/etcd_backup_client.cc
    workloads/etcd/etcd_client.cc
    workloads/etcd/etcd_history.cc
    workloads/etcd/etcd_watcher.cc
    workloads/etcd/etcd_workload.cc
    workloads/expiry_workload.cc
    faults/fault_pairs.cc
    workloads/overload_workload.cc
    lessons/lesson_record.cc
    lessons/lesson_cluster.cc
    lessons/store_lane.cc
    faults/log_damage.cc
    faults/directory_copies.cc
    faults/lost_admin_replies.cc
    workloads/txn/snapshot_workload.cc
    workloads/txn/mvcc_workload.cc
    workloads/txn/observer_workload.cc
    workloads/pipeline_workload.cc
    workloads/consumer_group_workload.cc
    workloads/queue_workload.cc
    workloads/subscriber_workload.cc
    workloads/last_writer_workload.cc
    workloads/recorded_workload.cc
    workloads/txn/lock_conflict_workload.cc
    faults/corrupting_engine.cc
    workloads/scripted_workload.cc
    workloads/session_workload.cc
    faults/shard_faults.cc
    workloads/txn/cross_shard_handles.cc
    workloads/txn/cross_shard_workload.cc
    faults/topologies.cc
    node_settings.cc
    workloads/cache_workload.cc
    workloads/select_workload.cc
    swarm/convergence.cc
    swarm/draw.cc
    swarm/recovery_drill.cc
    swarm/drill_operator.cc
    swarm/standby_drill.cc
    swarm/loss_drill.cc
    swarm/member_operator.cc
    swarm/random_operator.cc
    swarm/user_operator.cc
    workloads/txn/atomic_pair_workload.cc
    workloads/scan_workload.cc
    workloads/standby/copy_comparison.cc
    workloads/standby/lease_holder.cc
    workloads/standby/site_client.cc
    workloads/standby/standby_load.cc
    workloads/standby/standby_operator.cc
    workloads/standby/standby_workload.cc
    workloads/sites/sites_load.cc
    workloads/sites/sites_workload.cc
    keyspace_spec.cc
    machine.cc
    schedule/message_control.cc
    faults/planted_bugs.cc
    invariants/protocol_observer.cc
    invariants/progress.cc
    invariants/quiet_end.cc
    operator.cc
    invariants/stale_command_checker.cc
    shard_inspector.cc
    lessons/recording.cc
    runner.cc
    scenario.cc
    scenario_aliases.cc
    schedule/schedule.cc
    lessons/recovery_lesson.cc
    lessons/shard_lesson.cc
    shared_storage/cover_check.cc
    shared_storage/simulated_store.cc
    shared_storage/store_faults.cc
    invariants/shard_ownership_checker.cc
    schedule/step.cc
    lessons/transaction_lesson.cc
    workloads/workload.cc
    world.cc
  HEADERS
    client.h
    engines.h
    faults/faults.h
    keyspace_spec.h
    machine.h
    schedule/message_control.h
    faults/planted_bugs.h
    invariants/protocol_observer.h
    invariants/progress.h
    invariants/quiet_end.h
    operator.h
    invariants/stale_command_checker.h
    shard_inspector.h
    lessons/recording.h
    runner.h
    scenario.h
    scenario_aliases.h
    schedule/schedule.h
    lessons/recovery_lesson.h
    lessons/shard_lesson.h
    shared_storage/cover_check.h
    shared_storage/simulated_store.h
    invariants/shard_ownership_checker.h
    schedule/step.h
    lessons/transaction_lesson.h
    workloads/workload.h
    world.h
  INTERNAL_HEADERS
    shared_storage/store_faults.h
    workloads/txn/append_workload.h
    workloads/txn/backup_workload.h
    workloads/txn/restore_workload.h
    workloads/txn/scanned_bank_workload.h
    workloads/txn/bank_workload.h
    workloads/txn/ticket_workload.h
    workloads/bulk_workload.h
    workloads/cart_workload.h
    workloads/change_stream_workload.h
    workloads/txn/sequential_write_workload.h
    workloads/client_workload.h
    faults/compound_faults.h
    faults/resharding.h
    workloads/list_set_workload.h
    workloads/model/model_workload.h
    workloads/model/steps.h
    workloads/sentinel_workload.h
    workloads/etcd/etcd_backup_client.h
    workloads/etcd/etcd_client.h
    workloads/etcd/etcd_history.h
    workloads/etcd/etcd_watcher.h
    workloads/etcd/etcd_workload.h
    workloads/expiry_workload.h
    faults/fault_pairs.h
    workloads/overload_workload.h
    workloads/key_ledger.h
    lessons/lesson_record.h
    lessons/lesson_cluster.h
    lessons/store_lane.h
    faults/log_damage.h
    faults/directory_copies.h
    faults/lost_admin_replies.h
    workloads/txn/snapshot_workload.h
    workloads/txn/mvcc_workload.h
    workloads/txn/observer_workload.h
    workloads/pipeline_workload.h
    workloads/consumer_group_workload.h
    workloads/queue_workload.h
    workloads/subscriber_workload.h
    workloads/last_writer_workload.h
    workloads/recorded_workload.h
    workloads/txn/lock_conflict_workload.h
    faults/corrupting_engine.h
    workloads/scripted_workload.h
    workloads/session_workload.h
    faults/shard_faults.h
    workloads/txn/cross_shard_workload.h
    faults/topologies.h
    node_settings.h
    workloads/cache_workload.h
    workloads/select_workload.h
    swarm/convergence.h
    swarm/draw.h
    swarm/recovery_drill.h
    swarm/drill_operator.h
    swarm/standby_drill.h
    swarm/loss_drill.h
    swarm/member_operator.h
    swarm/random_operator.h
    swarm/user_operator.h
    workloads/txn/atomic_pair_workload.h
    workloads/scan_workload.h
    workloads/standby/copy_comparison.h
    workloads/standby/lease_holder.h
    workloads/standby/site.h
    workloads/standby/site_client.h
    workloads/standby/standby_load.h
    workloads/standby/standby_operator.h
    workloads/standby/standby_workload.h
    workloads/sites/sites_load.h
    workloads/sites/sites_workload.h
  DEPS base model protocol/core protocol/multi_paxos protocol/raft protocol/zab codec port
       sim/check platform/engine_memory platform/sim_ports platform/lua storage/wal
       replication/peer replication/replica_store replication/replica routing/router node
       storage/kv gateway/resp lab/core storage/tables protocol/primary_backup routing/leaderless
       storage/versioned cluster codec/etcd storage/etcd gateway/grpc platform/http2 platform/relay
       codec/rdb
  EXTERNAL fmt::fmt nlohmann_json::nlohmann_json
  TESTS
    schedule/message_control_test.cc
    lessons/recording_test.cc
    scenario_aliases_test.cc
    schedule/schedule_test.cc
    lessons/shard_lesson_test.cc
    invariants/shard_ownership_checker_test.cc
    schedule/step_test.cc
    lessons/recovery_lesson_test.cc
    lessons/transaction_lesson_test.cc
    workloads/etcd/etcd_history_test.cc
  TEST_DEPS lab/testing
  FUZZ scenario_fuzz.cc)
target_sources(ostraka_sim PRIVATE ${generated} ${generated_pages})

# The fixed workload of tools/cost.py. It uses the C library's allocator, which callgrind knows.
# It replaces operator new to count allocations, and so does TSan.
if(NOT "${OSTRAKA_SANITIZE}" STREQUAL "thread")
  ostraka_binary(NAME ostraka_cost MODULE sim SOURCES cost.cc)
endif()
