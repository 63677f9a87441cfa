ostraka_module(
  NAME storage/wal
  LAYER 3a
  SOURCES
    data_directory.cc
    internal/batch_builder.cc
    internal/entry_reader.cc
    internal/log_stream.cc
    internal/log_stream_batch.cc
    internal/recovery.cc
    internal/segment_pool.cc
    internal/segment_reader.cc
    internal/shard_log.cc
    internal/stream_reader.cc
    wal.cc
  HEADERS
    data_directory.h
    wal.h
  INTERNAL_HEADERS
    internal/batch_builder.h
    internal/entry_reader.h
    internal/log_stream.h
    internal/recovery.h
    internal/segment.h
    internal/segment_pool.h
    internal/segment_reader.h
    internal/shard_log.h
    internal/stream_reader.h
    internal/stream_shard.h
  DEPS base codec model port protocol/core
  EXTERNAL fmt::fmt
  TESTS
    data_directory_test.cc
    wal_crash_test.cc
    wal_damage_test.cc
    wal_encrypted_test.cc
    wal_real_files_test.cc
    wal_space_test.cc
    wal_test.cc
    wal_world_test.h
  TEST_DEPS platform/encryption platform/file platform/net platform/sim_ports
  FUZZ data_directory_fuzz.cc wal_recovery_fuzz.cc)
