#include "platform/engine_rocksdb/internal/db_options.h"

#include "platform/engine_rocksdb/compaction/compaction_debt.h"
#include "platform/engine_rocksdb/memtable/run_memtable.h"

#include <rocksdb/cache.h>
#include <rocksdb/env.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/sst_file_manager.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::engine_rocksdb {
namespace {

constexpr int kLevels = 7;
// A memtable filter takes a memory block even in an empty family. With a smaller memtable, that
// share is so large that RocksDB would reject writes before stats() reports a stall.
constexpr std::size_t kFilteredBufferMin = std::size_t{8} << 20;
// Data blocks that are read only once cannot evict indexes and filters from this part of the cache.
constexpr double kIndexShareOfCache = 0.8;

void set_table_options(rocksdb::Options& to, const Options& options) {
  rocksdb::BlockBasedTableOptions table;
  // Two cache shards, because only the reactor and a compaction contend.
  table.block_cache = rocksdb::NewLRUCache(options.cache_bytes, 1, false, kIndexShareOfCache);
  table.cache_index_and_filter_blocks = true;  // so that the cache bounds them too
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  // In partitions of 4 KiB. Otherwise, once the indexes exceed the cache, each lookup would read a
  // whole index of hundreds of kilobytes. The small index of the partitions stays pinned.
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  table.pin_top_level_index_and_filter = true;
  // Stores only one index key in 16 whole, which shrinks the index of keys with a long prefix.
  table.index_block_restart_interval = 16;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  to.blob_cache = table.block_cache;
  table.checksum = rocksdb::kXXH3;
  table.format_version = 5;
  // A point lookup finds its key in a block without a binary search.
  table.data_block_index_type = rocksdb::BlockBasedTableOptions::kDataBlockBinaryAndHash;
  to.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
}

void set_memory(rocksdb::Options& to, const Options& options) {
  to.db_write_buffer_size = options.write_buffer_bytes;
  to.write_buffer_size = options.write_buffer_bytes;
  // One is active and the others are being flushed. When only one is left RocksDB delays writes,
  // which here means that they return busy.
  to.max_write_buffer_number = kWriteBuffers;
  to.arena_block_size = std::size_t{128} << 10;  // five families, most of them nearly empty
  to.max_open_files = options.open_files_max;
  // With that limit, startup opens only 16 tables, which is not worth 15 more threads.
  to.max_file_opening_threads = 1;
  to.table_cache_numshardbits = 2;
}

void set_compaction(rocksdb::Options& to, const Options& options) {
  to.max_background_jobs = options.background_jobs;
  to.level_compaction_dynamic_level_bytes = true;
  to.num_levels = kLevels;
  to.level0_file_num_compaction_trigger = kLevel0Files;
  // RocksDB also compacts level 0 when it exceeds this size, however few files it has.
  to.max_bytes_for_level_base = kLevel0Files * std::uint64_t{options.write_buffer_bytes};
  // RocksDB's own slowdown would refuse writes, so the owner slows them down (compaction_debt.h).
  to.level0_slowdown_writes_trigger = kLevel0FilesStop;
  to.level0_stop_writes_trigger = kLevel0FilesStop;
  to.compaction_readahead_size = std::size_t{1} << 20;  // avoids a system call per block
  to.soft_pending_compaction_bytes_limit = 0;           // bounded by the number of files at level 0
  to.hard_pending_compaction_bytes_limit = 0;
  to.compression_per_level.assign(kLevels, rocksdb::kLZ4Compression);
  to.compression_per_level[0] = rocksdb::kNoCompression;
  to.compression_per_level[1] = rocksdb::kNoCompression;
}

// Limits the effect of flushes and compactions on client latency.
void set_io_limits(rocksdb::Options& to) {
  // Write back incrementally, instead of a whole file at its end.
  to.bytes_per_sync = std::uint64_t{256} << 10;
  // A disk does nothing else while it discards freed blocks: 20 to 40 ms for a 32 MiB file, and a
  // compaction deletes eight files. Files are therefore deleted in steps.
  constexpr std::int64_t kRemovedBytesPerSecond = std::int64_t{256} << 20;
  constexpr std::uint64_t kRemovedAtOnce = std::uint64_t{1} << 20;
  to.sst_file_manager.reset(rocksdb::NewSstFileManager(to.env, to.info_log, "",
                                                       kRemovedBytesPerSecond, true, nullptr,
                                                       kTrashShareMax, kRemovedAtOnce));
}

// Nodes with different RocksDB versions exchange tables, and a node may be downgraded. Version
// 7.8.3 must therefore be able to read everything that later versions write.
void set_formats(rocksdb::Options& to) {
  to.write_dbid_to_manifest = false;
  to.compression = rocksdb::kLZ4Compression;
  to.bottommost_compression = rocksdb::kDisableCompressionOption;  // use the level's setting
  to.blob_compression_type = rocksdb::kNoCompression;
}

void set_housekeeping(rocksdb::Options& to) {
  to.max_manifest_file_size = std::uint64_t{16} << 20;
  // An idle node does not wake up for statistics.
  to.stats_dump_period_sec = 0;
  to.stats_persist_period_sec = 0;
}

}  // namespace

rocksdb::Options make_options(const Location& location, const Options& options,
                              std::shared_ptr<Listener> listener, std::shared_ptr<RateLimit> pace,
                              bool compacts) {
  rocksdb::Options to;
  to.env = location.env;
  to.info_log = location.info_log;
  to.create_if_missing = true;
  to.create_missing_column_families = true;
  to.atomic_flush = true;
  to.avoid_flush_during_shutdown = true;  // checkpoints happen only on request
  to.paranoid_checks = !location.tolerant;
  to.force_consistency_checks = true;
  to.max_bgerror_resume_count = 0;
  to.allow_concurrent_memtable_write = false;  // RunMemtable allows one writer at a time
  to.enable_write_thread_adaptive_yield = false;
  to.listeners.push_back(std::move(listener));
  set_table_options(to, options);
  set_memory(to, options);
  set_compaction(to, options);
  to.disable_auto_compactions = !location.compactions || !compacts;
  to.rate_limiter = std::move(pace);  // WriteLoad sets the rate from the incoming writes
  set_io_limits(to);
  set_formats(to);
  set_housekeeping(to);
  return to;
}

rocksdb::ColumnFamilyOptions family_options(const rocksdb::Options& options, port::Family family) {
  rocksdb::ColumnFamilyOptions to(options);
  if (family == port::Family::data) {
    to.memtable_factory = std::make_shared<RunMemtableFactory>(options.write_buffer_size);
    // Most reads miss the memtables. A bloom filter of 2% of their size avoids the search.
    to.memtable_prefix_bloom_size_ratio = 0.02;
    to.memtable_whole_key_filtering = true;
  }
  if (has_blobs(family)) {
    // Repeated compaction of large values would dominate disk writes, and inside a table each value
    // would be read along with every neighbouring key.
    to.enable_blob_files = true;
    to.min_blob_size = kBlobBytesMin;
    to.blob_garbage_collection_age_cutoff = 0.5;  // of the files, per compaction (CompactionTuner)
  }
  if (family == port::Family::history && options.write_buffer_size >= kFilteredBufferMin) {
    // Every new element is looked up first. Smaller than above, because an idle node has it too.
    to.memtable_prefix_bloom_size_ratio = 0.005;
    to.memtable_whole_key_filtering = true;
  }
  return to;
}

const rocksdb::WriteOptions& write_options() {
  static const rocksdb::WriteOptions kOptions = [] {
    rocksdb::WriteOptions made;
    made.disableWAL = true;
    made.no_slowdown = true;
    return made;
  }();
  return kOptions;
}

}  // namespace ostraka::engine_rocksdb
