# The scenarios travel inside the program.
set(scenario_names
    ack_power_loss
    chain_repair
    chain_transactions
    clock_fence
    clock_fence_leaderless
    clocks
    clocks_late_ack
    clocks_paxos_late_ack
    clocks_rates
    clocks_rates_beyond_bound
    clocks_suspended
    damage_moves
    damage_repair
    damage_resharding
    damaged_learner
    dead_node_returns
    disk_full
    disk_full_reserve
    election_long_links
    election_prevote
    election_removed_node
    election_stale_leader
    exactly_once_counters
    exactly_once_expired_retry
    exactly_once_leader_crashes
    exactly_once_session_expiry
    exactly_once_split
    fault_pairs
    fsync_failures
    large_values_heartbeats
    large_values_slow_links
    last_writer_skew
    leaderless_rebalancing
    leaderless_sloppy_quorums
    leaderless_strict_quorums
    leaderless_tombstones
    lease_connection_resets
    lease_promise
    lease_restarts
    lists_and_sets
    lists_and_sets_shard_changes
    lists_and_sets_snapshot
    lossy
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
    operator_split_merge
    overload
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
    pipelines_leader_changes
    pipelines_resharding
    power_all
    primary_backup_availability
    primary_backup_performance
    primary_backup_protection
    primary_backup_replacement
    queues
    queues_alive
    raft_old_term_commit
    read_index
    resharding_controller_failure
    resharding_no_faults
    resharding_random_faults
    scans_shard_changes
    scripts
    session_all_keyspace_kinds
    session_leaderless
    session_shard_changes
    slow_disk_all_nodes
    slow_disk_leader
    snapshot_concurrent_streams
    snapshot_install
    snapshot_power_loss
    split_power_loss
    split_under_load
    states_compared
    storm
    stream_consumer_groups
    swarm
    transfer_lease
    transfer_restarted
    ttl_clocks_set_back
    ttl_leader_changes
    ttl_short_locks
    ttl_slow_clock
    ttl_wall_clock_step
    txn_atomic_flush
    txn_bank
    txn_clock_skew
    txn_commit_wait
    txn_coordinator_failure
    txn_coordinator_paused
    txn_disk_full
    txn_flush_reserve
    txn_interactive
    txn_mixed_keyspaces
    txn_parallel_commit_late_prepare
    txn_pipelines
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

# And the pages of the lessons: docs/lab/NAMEs.md of NAME_lesson.h.
set(generated_pages "")
foreach(lesson IN ITEMS shard transaction)
  set(page ${CMAKE_SOURCE_DIR}/docs/lab/${lesson}s.md)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${page})
  file(READ ${page} text)
  set(generated_page ${CMAKE_CURRENT_BINARY_DIR}/${lesson}_lesson_page.cc)
  list(APPEND generated_pages ${generated_page})
  file(CONFIGURE OUTPUT ${generated_page} @ONLY CONTENT "// Generated from docs/lab/@lesson@s.md.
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
    faults.cc
    internal/append_workload.cc
    internal/backup_workload.cc
    internal/bank_workload.cc
    internal/bulk_workload.cc
    internal/cart_workload.cc
    internal/chain_workload.cc
    internal/compound_faults.cc
    internal/database_moves.cc
    internal/element_workload.cc
    internal/expiry_workload.cc
    internal/fault_pairs.cc
    internal/flood_workload.cc
    internal/lesson_record.cc
    internal/lesson_stage.cc
    internal/log_damage.cc
    internal/moment_workload.cc
    internal/past_workload.cc
    internal/pipeline_workload.cc
    internal/group_workload.cc
    internal/queue_workload.cc
    internal/race_workload.cc
    internal/recorded_workload.cc
    internal/rival_workload.cc
    internal/rotten_engine.cc
    internal/scripted_workload.cc
    internal/session_workload.cc
    internal/shard_faults.cc
    internal/spread_workload.cc
    internal/topologies.cc
    internal/node_settings.cc
    internal/select_workload.cc
    internal/swarm/convergence.cc
    internal/swarm/draw.cc
    internal/swarm/member_operator.cc
    internal/swarm/random_operator.cc
    internal/twin_workload.cc
    internal/walk_workload.cc
    machine.cc
    message_control.cc
    planted_bugs.cc
    observer.cc
    operator.cc
    order_watch.cc
    pieces.cc
    recording.cc
    runner.cc
    scenario.cc
    scenario_aliases.cc
    schedule.cc
    shard_lesson.cc
    shard_watch.cc
    step.cc
    transaction_lesson.cc
    workload.cc
    world.cc
  HEADERS
    client.h
    engines.h
    faults.h
    machine.h
    message_control.h
    planted_bugs.h
    observer.h
    operator.h
    order_watch.h
    pieces.h
    recording.h
    runner.h
    scenario.h
    scenario_aliases.h
    schedule.h
    shard_lesson.h
    shard_watch.h
    step.h
    transaction_lesson.h
    workload.h
    world.h
  INTERNAL_HEADERS
    internal/append_workload.h
    internal/backup_workload.h
    internal/bank_workload.h
    internal/bulk_workload.h
    internal/cart_workload.h
    internal/chain_workload.h
    internal/client_workload.h
    internal/compound_faults.h
    internal/database_moves.h
    internal/element_workload.h
    internal/expiry_workload.h
    internal/fault_pairs.h
    internal/flood_workload.h
    internal/key_ledger.h
    internal/lesson_record.h
    internal/lesson_stage.h
    internal/log_damage.h
    internal/moment_workload.h
    internal/past_workload.h
    internal/pipeline_workload.h
    internal/group_workload.h
    internal/queue_workload.h
    internal/race_workload.h
    internal/recorded_workload.h
    internal/rival_workload.h
    internal/rotten_engine.h
    internal/scripted_workload.h
    internal/session_workload.h
    internal/shard_faults.h
    internal/spread_workload.h
    internal/topologies.h
    internal/node_settings.h
    internal/select_workload.h
    internal/swarm/convergence.h
    internal/swarm/draw.h
    internal/swarm/member_operator.h
    internal/swarm/random_operator.h
    internal/twin_workload.h
    internal/walk_workload.h
  DEPS base model protocol/core protocol/multi_paxos protocol/raft protocol/zab codec port check
       engine_memory sim_ports script wal peer store replica router node kv gateway/resp lab/core
       protocol/appointed
       leaderless versioned cluster
  EXTERNAL fmt::fmt nlohmann_json::nlohmann_json
  TESTS
    message_control_test.cc
    recording_test.cc
    scenario_aliases_test.cc
    schedule_test.cc
    shard_lesson_test.cc
    shard_watch_test.cc
    step_test.cc
    transaction_lesson_test.cc
  TEST_DEPS lab/testing
  FUZZ scenario_fuzz.cc)
target_sources(ostraka_sim PRIVATE ${generated} ${generated_pages})

# The fixed workload of tools/cost.py; with the allocator of the C library, as callgrind knows it.
ostraka_binary(NAME ostraka_cost MODULE sim SOURCES cost.cc)
