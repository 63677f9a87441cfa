# Tests of `ostraka sim`. Not under sanitizers, where the scenarios run in a separate stage.
if(TARGET ostraka AND BUILD_TESTING AND NOT OSTRAKA_FUZZ AND NOT OSTRAKA_SANITIZE)
  set(same_trace ${CMAKE_CURRENT_SOURCE_DIR}/same_trace.sh $<TARGET_FILE:ostraka>)
  # Every `planted` line of every scenario must be caught within the seeds that it names.
  file(GLOB scenarios CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/src/sim/scenarios/*.scn)
  foreach(file IN LISTS scenarios)
    file(STRINGS ${file} bugs REGEX "^planted ")
    # "from 2" only skips the schedule as written. A later first seed was picked because it catches
    # the bug, and stops doing so with the next change of timing.
    if(bugs MATCHES " from ([3-9]|[1-9][0-9])")
      message(FATAL_ERROR "${file}: a `planted` line depends on a hand-picked seed; write a "
                          "directed scenario or raise the fault rate")
    endif()
    if(bugs)
      get_filename_component(scenario ${file} NAME_WE)
      add_test(NAME sim.planted.${scenario} COMMAND ostraka sim --scenario ${scenario} --plant-each)
      set_tests_properties(sim.planted.${scenario} PROPERTIES LABELS sim TIMEOUT 600)
    endif()
  endforeach()
  # The default run checks determinism with one scenario per feature. Its campaign runs the others.
  set(determinism_sample
      cache_eviction chain_repair change_stream cold_reads damage_repair etcd_faults
      incremental_backups leaderless_rebalancing lists_and_sets parallel_scans paxos_ballots
      primary_backup_replacement scripts sites_mesh swarm txn_bank upgrade_rolling zab_lagging)
  foreach(file IN LISTS scenarios)
    get_filename_component(scenario ${file} NAME_WE)
    add_test(NAME sim.exact.${scenario} COMMAND ${same_trace} ${scenario})
    set_tests_properties(sim.exact.${scenario} PROPERTIES LABELS sim TIMEOUT 300)
    if(NOT scenario IN_LIST determinism_sample)
      ostraka_full_only(sim.exact.${scenario})
    endif()
  endforeach()
  # The determinism test must fail if a run depends on a memory address.
  add_test(NAME sim.exact_can_fail COMMAND ${same_trace} no_faults --plant sim:seed_by_address)
  set_tests_properties(sim.exact_can_fail PROPERTIES LABELS sim PASS_REGULAR_EXPRESSION "two runs differ")
  # The first release's spellings for planted bugs, in flags and in a scenario.
  file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/released_words.scn
       "nodes 3\nworkload counters clients=2 keys=2\nrun 2000\nmutant kv:cache_keeps_old 3\n")
  add_test(NAME sim.released_words COMMAND ostraka sim --scenario released_words.scn --mutants)
  add_test(NAME sim.released_flag COMMAND ostraka sim --scenario s1_old_term --mutant raft:commit_any_term)
  set_tests_properties(sim.released_words PROPERTIES LABELS sim PASS_REGULAR_EXPRESSION "1 passed, 0 failed")
  set_tests_properties(sim.released_flag PROPERTIES LABELS sim PASS_REGULAR_EXPRESSION "0 passed, 1 failed")
  add_test(NAME sim.failed_fork COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/failed_fork.sh $<TARGET_FILE:ostraka>)
  set_tests_properties(sim.failed_fork PROPERTIES LABELS sim SKIP_RETURN_CODE 77)
  # The placement planner alone. Exits with 1 unless it converges to within 10 % of an even balance.
  add_test(NAME sim.placement COMMAND ostraka sim --placement --nodes 50 --shards 5000 --zones 5)
  set_tests_properties(sim.placement PROPERTIES LABELS sim)
  # Seeds that once found a bug in the product or in a checker. jemalloc overwrites freed memory,
  # because a use after free otherwise fails only with some heap layouts.
  foreach(run IN ITEMS ttl_slow_clock:3 ttl_wall_clock_step:10 ttl_wall_clock_step:23 fsync_failures:2 wiped_voter:102 wal_damaged:2
                       wal_damaged_single_node:4 partition_minority:500006 partition_topologies:101
                       merge_random_faults:3 storm:110 swarm:1011460606 swarm:1737350149
                       swarm:1984570618 swarm:1023751494 swarm:1527810560 swarm:1259600222 swarm:1187810993
                       swarm:1893371349 swarm:1715720385 swarm:1469551602 swarm:1283290594
                       swarm:1283290717 swarm:1498220980 swarm:1253540937 swarm:1597470297
                       swarm:1288680713 swarm:1711311478 swarm:1263451118 swarm:1737290234
                       swarm:1240570739 swarm:1616001703 swarm:1599271139 swarm:1453640928
                       swarm:1847610474 swarm:1309860390 swarm:1788311786
                       swarm:1400030221 swarm:1569380270 swarm:1700860117 swarm:1605320112
                       swarm:1605320142 swarm:1121850294 swarm:1010710087
                       swarm:1919350178 swarm:1305110332 swarm:1581870213 swarm:1867810209
                       swarm:1664670115 swarm:1664670206 swarm:1277860077
                       swarm:1124020122 swarm:1631880172 swarm:1631880088 swarm:1693510062)
    string(REPLACE ":" ";" parts ${run})
    list(GET parts 0 scenario)
    list(GET parts 1 seed)
    add_test(NAME sim.kept.${scenario}.${seed} COMMAND ostraka sim --scenario ${scenario} --seed ${seed})
    set_tests_properties(sim.kept.${scenario}.${seed} PROPERTIES LABELS sim TIMEOUT 300
                         ENVIRONMENT MALLOC_CONF=junk:free)
    if(scenario STREQUAL "swarm")
      ostraka_full_only(sim.kept.swarm.${seed})
    endif()
  endforeach()
  add_test(NAME sim.kept.zab_line COMMAND ostraka sim --scenario partition_topologies --engine zab)
  set_tests_properties(sim.kept.zab_line PROPERTIES LABELS sim)
  # The swarm rarely combines damage, a rollback and a split or merge on one node.
  foreach(first IN ITEMS 1 101)
    add_test(NAME sim.damage_resharding.${first}
             COMMAND ostraka sim --scenario damage_resharding --seed ${first} --runs 100)
    set_tests_properties(sim.damage_resharding.${first} PROPERTIES LABELS sim TIMEOUT 600)
  endforeach()
  ostraka_full_only(sim.damage_resharding.101)
  # The swarm's first seed, which scripts/test runs, happens to draw no standby; two of these do.
  add_test(NAME sim.swarm_standby COMMAND ostraka sim --scenario swarm --seed 11 --runs 5)
  set_tests_properties(sim.swarm_standby PROPERTIES LABELS sim TIMEOUT 600)
  # The scenario's marks need many seeds.
  add_test(NAME sim.standby_node_loss COMMAND ostraka sim --scenario standby_node_loss --runs 150)
  set_tests_properties(sim.standby_node_loss PROPERTIES LABELS sim TIMEOUT 600)
  ostraka_full_only(sim.standby_node_loss)
  # Shards on other reactors than the store's. The traces must not depend on their addresses.
  foreach(scenario IN ITEMS resharding_random_faults merge_random_faults standby_switchover)
    add_test(NAME sim.reactors.${scenario} COMMAND ${same_trace} ${scenario} --reactors 3)
    set_tests_properties(sim.reactors.${scenario} PROPERTIES LABELS sim TIMEOUT 300)
  endforeach()
  # Resharding under the other engines.
  foreach(engine IN ITEMS multi-paxos zab)
    foreach(scenario IN ITEMS resharding_no_faults resharding_random_faults resharding_controller_failure)
      add_test(NAME sim.${scenario}.${engine} COMMAND ostraka sim --scenario ${scenario} --engine ${engine})
      set_tests_properties(sim.${scenario}.${engine} PROPERTIES LABELS sim TIMEOUT 300)
    endforeach()
  endforeach()
  # Regression seeds for ZAB. 11 and 14: candidates elected forever by nodes that could not reach
  # them, and a leader that refused to send a snapshot before it served. members: a leader proceeded
  # before the invariant checker had seen its applied entries.
  foreach(run IN ITEMS members:8 partition_random:1 partition_random:11 partition_random:14 membership_uncommitted_removal:1)
    string(REPLACE ":" ";" parts ${run})
    list(GET parts 0 scenario)
    list(GET parts 1 seed)
    add_test(NAME sim.kept.${scenario}.zab.${seed}
             COMMAND ostraka sim --scenario ${scenario} --engine zab --seed ${seed})
    set_tests_properties(sim.kept.${scenario}.zab.${seed} PROPERTIES LABELS sim TIMEOUT 300)
  endforeach()
endif()
