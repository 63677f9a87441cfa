ostraka_module(
  NAME engine_rocksdb
  LAYER 2
  SOURCES engine_rocksdb.cc
          compaction/compaction_tuner.cc
          compaction/write_load.cc
          internal/batch.cc
          internal/checked_iterator.cc
          internal/crc32c.cc
          internal/damage.cc
          internal/database.cc
          internal/db_options.cc
          internal/environment.cc
          internal/info_log.cc
          internal/iterator.cc
          internal/pace.cc
          internal/read_errors.cc
          internal/recovery.cc
          internal/removed_ranges.cc
    internal/replace.cc
          internal/run_merge.cc
          internal/run_table.cc
          internal/status.cc
          internal/table_boundaries.cc
          internal/tables.cc
          internal/verify.cc
  HEADERS engine_rocksdb.h
  INTERNAL_HEADERS compaction/compaction_tuner.h
                   compaction/write_load.h
                   internal/batch.h
                   internal/checked_iterator.h
                   internal/crc32c.h
                   internal/damage.h
                   internal/database.h
                   internal/db_options.h
                   internal/engine.h
                   internal/environment.h
                   internal/families.h
                   internal/info_log.h
                   internal/iterator.h
                   internal/pace.h
                   internal/read_errors.h
                   internal/removed_ranges.h
    internal/replace.h
                   internal/run_merge.h
                   internal/run_table.h
                   internal/status.h
                   internal/table_boundaries.h
                   internal/tables.h
                   internal/verify.h
  DEPS base model port engine_write
  EXTERNAL RocksDB::rocksdb)

# Static, so that its checksum of large values can be ours (internal/crc32c.h).
target_link_options(ostraka_engine_rocksdb INTERFACE
                    "LINKER:--wrap=_ZN7rocksdb6crc32c6ExtendEjPKcm")
# And so that no corruption that it meets goes unnoticed (internal/read_errors.h).
target_link_options(
  ostraka_engine_rocksdb INTERFACE
  "LINKER:--wrap=_ZN7rocksdb6StatusC1ENS0_4CodeENS0_7SubCodeERKNS_5SliceES5_NS0_8SeverityE")
