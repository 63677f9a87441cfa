# The scenarios travel inside the program.
set(scenario_names
    appointed_availability
    appointed_chain
    appointed_chain_repair
    appointed_performance
    appointed_protection
    appointed_replaced
    clocks
    clocks_late_ack
    clocks_paxos_late_ack
    clocks_rates
    clocks_rates_apart
    clocks_suspended
    cut_calm
    cut_faults
    cut_steps
    d1_ack_power
    damage_moves
    damage_resharding
    damaged_learner
    e10_next_version
    e2_kinds
    e2_leaderless
    e2_sessions
    e3_pairs
    e4_calm
    e5_lease_resets
    e5_lease_restarts
    e5_paxos_promise
    e5_promise
    e6_pipelines
    e7_expiry
    e7_put_back
    e7_short_locks
    e7_slow_clock
    e7_wall_step
    e8_old_flags
    e8_wiped_voter
    e9_bulk
    e9_slow_links
    election_long_links
    elements
    elements_shards
    elements_snapshot
    fsync_failures
    groups
    last_writer_skew
    lossy
    members
    merge_crashes
    merge_slow_links
    move_power_others
    one_vote_per_term
    operator_move_merge
    operator_split_merge
    pipelines_resharding
    power_all
    queues
    queues_alive
    s10_paxos_read
    s10_read_index
    s11_install
    s11_paxos_install
    s11_snapshots
    s11_streams
    s13_damaged_log
    s13_last_sector
    s13_one_node
    s15_disk_full
    s15_reserve
    s18_counters
    s18_crashes
    s18_expired
    s18_sessions
    s20_all_slow
    s20_slow_leader
    s21_rotten_data
    s24_put_back
    s24_upgrade
    s18_split
    s1_old_term
    s1_paxos_ballots
    s1_paxos_gaps
    s25_split
    s25_split_power
    s27_bank
    s27_clocks
    s27_coordinator
    s27_flush
    s27_sealed
    s27_full_disks
    s27_merging
    s27_mixed
    s27_past
    s27_paused
    s27_thinking
    s27_witnesses
    s27_pipelines
    s27_read_times
    s27_reserve
    s27_snapshots
    s2_vote_damaged
    s2_vote_power
    s31_clocks
    s31_commit_wait
    s31_fence
    s31_fence_ring
    s31_fixed_moments
    s31_refusals
    s32_controllers
    s32_full_target
    s32_given_up
    s32_move_power
    s32_two_moves
    s35_moves
    s35_quorums
    s37_carts
    s37_graves
    s4_single_change
    s7_cuts_3
    s7_cuts_4
    s7_cuts_5
    s7_isolated
    s7_minority
    s7_prevote
    s7_random
    s7_removed
    s7_stale_leader
    s7_topologies
    s8_paxos_transfer
    s8_transfer_lease
    s_overload
    s_removal_not_agreed
    scripts
    shards_merging
    shards_moving
    states_compared
    storm
    swarm
    transfer_restarted
    walks_split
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
#include \"sim/@lesson@_lesson.h\"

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
