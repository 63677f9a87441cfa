ostraka_test(
  NAME engine_contract
  SOURCES
    blob_garbage_test.cc
    cache_test.cc
    compaction_debt_test.cc
    contract_test.cc
    crash_disk.cc
    crash_test.cc
    crc32c_test.cc
    damage_test.cc
    engine_rig.cc
    environment_test.cc
    fault_random_test.cc
    flush_test.cc
    format_test.cc
    info_log_test.cc
    ingest_test.cc
    pace_test.cc
    port_disk.cc
    random_test.cc
    reactor_read_test.cc
    read_fault_test.cc
    recovery_test.cc
    removed_keys_test.cc
    reopen_test.cc
    replace_test.cc
    resting_test.cc
    rocks_disk.cc
    script.cc
    thread_test.cc
    walk_test.cc
  DEPS base model port protocol/core codec platform/engine_memory platform/engine_rocksdb
       storage/kv
  EXTERNAL RocksDB::rocksdb
  LABELS unit)
