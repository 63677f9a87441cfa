#include "engine_rocksdb/internal/db_options.h"

#include "engine_rocksdb/memtable/run_memtable.h"

#include <rocksdb/cache.h>
#include <rocksdb/env.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/sst_file_manager.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

namespace ostraka::engine_rocksdb {
namespace {

constexpr int kLevels = 7;
// A filter takes a block of memory in a family that is empty, too. Of a smaller write buffer that
// is so much that RocksDB would refuse writes before stats() says that it stalls.
constexpr std::size_t kFilteredBufferMin = std::size_t{8} << 20;

void set_table_options(rocksdb::Options& to, const Options& options) {
  rocksdb::BlockBasedTableOptions table;
  // Two shards: one reactor and a compaction are all who compete.
  table.block_cache = rocksdb::NewLRUCache(options.cache_bytes, 1);
  table.cache_index_and_filter_blocks = true;  // so that the cache bounds them too
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  to.blob_cache = table.block_cache;
  table.checksum = rocksdb::kXXH3;
  table.format_version = 5;
  // A read of one key finds it in its block without a binary search.
  table.data_block_index_type = rocksdb::BlockBasedTableOptions::kDataBlockBinaryAndHash;
  to.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
}

void set_memory(rocksdb::Options& to, const Options& options) {
  to.db_write_buffer_size = options.write_buffer_bytes;
  to.write_buffer_size = options.write_buffer_bytes;
  // One active, the others being flushed. When one is left RocksDB would delay writes, which here
  // means that they answer busy.
  to.max_write_buffer_number = kWriteBuffers;
  to.arena_block_size = std::size_t{128} << 10;  // five families, most of them nearly empty
  to.max_open_files = options.open_files_max;
  to.table_cache_numshardbits = 2;
}

void set_compaction(rocksdb::Options& to, const Options& options) {
  to.max_background_jobs = options.background_jobs;
  to.level_compaction_dynamic_level_bytes = true;
  to.num_levels = kLevels;
  to.level0_file_num_compaction_trigger = kLevel0Files;
  // RocksDB also merges level 0 when it is larger than this, however few its files are.
  to.max_bytes_for_level_base = kLevel0Files * std::uint64_t{options.write_buffer_bytes};
  to.level0_slowdown_writes_trigger = 40;
  to.level0_stop_writes_trigger = 40;
  to.compaction_readahead_size = std::size_t{1} << 20;  // not a system call for each block
  to.soft_pending_compaction_bytes_limit = 0;           // bounded by the number of files at level 0
  to.hard_pending_compaction_bytes_limit = 0;
  to.compression_per_level.assign(kLevels, rocksdb::kLZ4Compression);
  to.compression_per_level[0] = rocksdb::kNoCompression;
  to.compression_per_level[1] = rocksdb::kNoCompression;
}

// What clients notice of flushes and merges.
void set_io_limits(rocksdb::Options& to) {
  // To the disk as soon as it is in the page cache, not all of a file at its end.
  to.bytes_per_sync = std::uint64_t{256} << 10;
  // A disk that is told what becomes free (discard) does nothing else meanwhile: 20 to 40 ms for a
  // file of 32 MiB, and a merge removes eight. So they go piece by piece.
  constexpr std::int64_t kRemovedBytesPerSecond = std::int64_t{256} << 20;
  constexpr std::uint64_t kRemovedAtOnce = std::uint64_t{1} << 20;
  constexpr double kWaitingShareMax = 1;  // of the database; beyond, they go at once
  to.sst_file_manager.reset(rocksdb::NewSstFileManager(to.env, to.info_log, "",
                                                       kRemovedBytesPerSecond, true, nullptr,
                                                       kWaitingShareMax, kRemovedAtOnce));
  // Merges can wait; what clients wait for cannot. It is the threads of the whole process that this
  // speaks of, and where it is refused all is as it was.
  std::ignore = to.env->LowerThreadPoolCPUPriority(rocksdb::Env::LOW, rocksdb::CpuPriority::kLow);
}

// Nodes with different RocksDBs send each other tables, and a node may be given an older one again:
// what later versions write by default, 7.8.3 has to be able to read.
void set_formats(rocksdb::Options& to) {
  to.write_dbid_to_manifest = false;
  to.compression = rocksdb::kLZ4Compression;
  to.bottommost_compression = rocksdb::kDisableCompressionOption;  // as the level says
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
  to.avoid_flush_during_shutdown = true;  // a checkpoint is made only when asked for
  to.paranoid_checks = !location.tolerant;
  to.force_consistency_checks = true;
  to.max_bgerror_resume_count = 0;
  to.allow_concurrent_memtable_write = false;  // there is one writer
  to.enable_write_thread_adaptive_yield = false;
  to.listeners.push_back(std::move(listener));
  set_table_options(to, options);
  set_memory(to, options);
  set_compaction(to, options);
  to.disable_auto_compactions = !location.compactions || !compacts;
  to.rate_limiter = std::move(pace);  // how fast is decided in WriteLoad, by what is written
  set_io_limits(to);
  set_formats(to);
  set_housekeeping(to);
  return to;
}

rocksdb::ColumnFamilyOptions family_options(const rocksdb::Options& options, port::Family family) {
  rocksdb::ColumnFamilyOptions to(options);
  if (family == port::Family::data) {
    to.memtable_factory = std::make_shared<RunMemtableFactory>(options.write_buffer_size);
    // Most reads pass the write buffers by: 2 % of their memory say so without a search.
    to.memtable_prefix_bloom_size_ratio = 0.02;
    to.memtable_whole_key_filtering = true;
  }
  if (has_blobs(family)) {
    // Merged again and again, large values would be most of what the disk writes. And in a table
    // each would be read with every key beside it.
    to.enable_blob_files = true;
    to.min_blob_size = kBlobBytesMin;
    to.blob_garbage_collection_age_cutoff = 0.5;  // of the files, at each merge (CompactionTuner)
  }
  if (family == port::Family::history && options.write_buffer_size >= kFilteredBufferMin) {
    // Each new element is looked for first. Smaller than above: an idle node has it, too.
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
