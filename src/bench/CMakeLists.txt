ostraka_module(
  NAME bench
  LAYER 5b
  SOURCES
    internal/balance.cc
    internal/codec_etcd.cc
    internal/codec_redis.cc
    internal/codec_zookeeper.cc
    internal/command_pattern.cc
    internal/connection.cc
    internal/key_chooser.cc
    internal/pacer.cc
    internal/read_ages.cc
    internal/timeline.cc
    load.cc
  HEADERS
    load.h
  INTERNAL_HEADERS
    internal/balance.h
    internal/codec.h
    internal/command_pattern.h
    internal/connection.h
    internal/key_chooser.h
    internal/pacer.h
    internal/read_ages.h
    internal/timeline.h
  DEPS base port tls
  TESTS
    bench_test.cc
    load_test.cc
    read_ages_test.cc
  FUZZ answers_fuzz.cc)

# What bench/compare says about the machine, makes of its figures, and draws.
find_package(Python3 3.9 REQUIRED COMPONENTS Interpreter)
foreach(part IN ITEMS machine report picture stages)
  add_test(NAME bench.compare_${part} COMMAND ${Python3_EXECUTABLE} bench/${part}_test.py
           WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(bench.compare_${part} PROPERTIES LABELS unit)
endforeach()
