ostraka_module(
  NAME codec/rdb
  LAYER 1b
  SOURCES
    aof.cc
    back_length.cc
    encoding.cc
    file.cc
    internal/packed.cc
    internal/read_stream.cc
    hash_with_expiries.cc
    value.cc
    write_stream.cc
  HEADERS aof.h back_length.h encoding.h file.h stream.h hash_with_expiries.h value.h
  INTERNAL_HEADERS internal/packed.h internal/read_stream.h
  DEPS base codec
  TESTS aof_test.cc compatibility_test.cc file_test.cc newer_servers_test.cc value_test.cc
  FUZZ aof_fuzz.cc file_fuzz.cc
  TEST_DATA testdata)
