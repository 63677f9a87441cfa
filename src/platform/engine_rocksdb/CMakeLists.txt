ostraka_module(
  NAME platform/engine_rocksdb
  LAYER 2
  SOURCES engine_rocksdb.cc
          compaction/compaction_debt.cc
          compaction/compaction_tuner.cc
          compaction/write_load.cc
          encryption/encrypted_files.cc
          encryption/encrypted_writer.cc
          fetch/cache.cc
          fetch/disk_wait.cc
          internal/batch.cc
          integrity/checked_iterator.cc
          integrity/crc32c.cc
          integrity/damage.cc
          internal/database.cc
          internal/db_options.cc
          internal/environment.cc
          internal/info_log.cc
          internal/iterator.cc
          compaction/rate_limit.cc
          integrity/read_errors.cc
          internal/recovery.cc
          compaction/blob_sizes.cc
          compaction/removed_ranges.cc
    integrity/replace.cc
          memtable/merging_iterator.cc
          memtable/run_memtable.cc
          internal/status.cc
          internal/table_boundaries.cc
          internal/tables.cc
          integrity/verify.cc
  HEADERS engine_rocksdb.h
  INTERNAL_HEADERS compaction/compaction_debt.h
                   compaction/compaction_tuner.h
                   compaction/write_load.h
                   encryption/encrypted_files.h
                   encryption/encrypted_writer.h
                   fetch/cache.h
                   fetch/disk_wait.h
                   internal/batch.h
                   integrity/checked_iterator.h
                   integrity/crc32c.h
                   integrity/damage.h
                   internal/database.h
                   internal/db_options.h
                   internal/engine.h
                   internal/environment.h
                   internal/families.h
                   internal/info_log.h
                   internal/iterator.h
                   compaction/rate_limit.h
                   integrity/read_errors.h
                   compaction/blob_sizes.h
                   compaction/removed_ranges.h
    integrity/replace.h
                   memtable/merging_iterator.h
                   memtable/run_memtable.h
                   internal/status.h
                   internal/table_boundaries.h
                   internal/tables.h
                   integrity/verify.h
  DEPS base model port platform/engine_write platform/engine_fetch
  EXTERNAL RocksDB::rocksdb)

# Linked statically, so that the blob checksum can be replaced (integrity/crc32c.h).
target_link_options(ostraka_platform_engine_rocksdb INTERFACE
                    "LINKER:--wrap=_ZN7rocksdb6crc32c6ExtendEjPKcm")
# Also wrap the Status constructor, so that no corruption is missed (integrity/read_errors.h).
target_link_options(
  ostraka_platform_engine_rocksdb INTERFACE
  "LINKER:--wrap=_ZN7rocksdb6StatusC1ENS0_4CodeENS0_7SubCodeERKNS_5SliceES5_NS0_8SeverityE")
