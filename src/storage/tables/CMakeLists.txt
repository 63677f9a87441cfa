ostraka_module(
  NAME storage/tables
  LAYER 3a
  SOURCES
    cache/disk_cache.cc
    cache/memory_cache.cc
    format/block.cc
    format/table_builder.cc
    garbage.cc
    key_range.cc
    layered_engine.cc
    manifest.cc
    read/cursor.cc
    read/fetch_plan.cc
    read/layered_iterator.cc
    read/run_cursor.cc
    store_client.cc
    table_cache.cc
    table_fetcher.cc
    write/compaction.cc
    write/compaction_policy.cc
    write/flush.cc
    write/run_writer.cc
  HEADERS
    cache/disk_cache.h
    cache/memory_cache.h
    encrypted_url.h
    format/block.h
    format/table_builder.h
    garbage.h
    key_range.h
    layered_engine.h
    local_row.h
    manifest.h
    options.h
    store_client.h
    table_cache.h
    table_fetcher.h
    write/compaction_policy.h
    write/job.h
    write/run_writer.h
  INTERNAL_HEADERS
    read/cursor.h
    read/fetch_plan.h
    read/layered_iterator.h
    read/run_cursor.h
  DEPS base model port
  EXTERNAL fmt::fmt lz4::lz4
  TESTS format/block_test.cc layered_engine_test.cc
  TEST_DEPS platform/engine_memory platform/sim_ports
  FUZZ tables_fuzz.cc)
