ostraka_module(
  NAME cli/bench
  LAYER 5b
  SOURCES
    workload/load_balancer.cc
    wire/codec_etcd.cc
    wire/codec_redis.cc
    wire/codec_zookeeper.cc
    workload/command_pattern.cc
    wire/connection.cc
    wire/etcd_messages.cc
    workload/key_chooser.cc
    workload/option_check.cc
    workload/pacer.cc
    workload/range_scans.cc
    workload/request_mix.cc
    workload/slot_table.cc
    workload/watchers.cc
    stats/read_staleness.cc
    stats/timeline.cc
    load.cc
  HEADERS
    load.h
  INTERNAL_HEADERS
    workload/load_balancer.h
    wire/codec.h
    workload/command_pattern.h
    wire/connection.h
    wire/etcd_messages.h
    workload/key_chooser.h
    workload/option_check.h
    workload/pacer.h
    workload/range_scans.h
    workload/read_back.h
    workload/request_mix.h
    workload/slot_table.h
    workload/watchers.h
    stats/read_staleness.h
    stats/timeline.h
  DEPS base codec port platform/tls
  TESTS
    bench_test.cc
    load_test.cc
    stats/read_staleness_test.cc
    workload/workload_test.cc
  FUZZ answers_fuzz.cc)

# Tests of bench/compare: its machine description, report, charts and stages. `figures` tests the
# calculations of the other programs.
find_package(Python3 3.9 REQUIRED COMPONENTS Interpreter)
foreach(part IN ITEMS machine report picture stages figures)
  add_test(NAME bench.compare_${part} COMMAND ${Python3_EXECUTABLE} bench/${part}_test.py
           WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(bench.compare_${part} PROPERTIES LABELS unit)
endforeach()
