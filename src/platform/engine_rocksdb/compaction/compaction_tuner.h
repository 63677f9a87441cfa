// Adjusts RocksDB's compaction options to the load while the database is open.
//
// Level 0 is compacted late (db_options.cc), which halves the cost of a load, but a read may have
// to consult each of its files. Nothing would compact the files that a load leaves, so an engine
// with few writes compacts at two files. A flush of large values, which go to blob files, leaves a
// table of a few kilobytes. Compacting it still rewrites the next level, so more such tables are
// allowed.
//
// Threads: as stated for each method. The caller holds a Database::Use.
#pragma once

#include "platform/engine_rocksdb/compaction/removed_ranges.h"
#include "port/engine.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

namespace ostraka::engine_rocksdb {

class Database;

class CompactionTuner {
 public:
  explicit CompactionTuner(Database& database) : database_(database) {}

  // To be installed in RocksDB's options. Marks the tables that cover large removed ranges.
  [[nodiscard]] const std::shared_ptr<RemovedRanges>& removed_ranges() const { return removed_; }

  // Sets the level 0 compaction trigger from the files there, the write load and the free space.
  // Returns whether flushes or compactions have fallen behind. Runs on Options::lane.
  [[nodiscard]] bool tune_level0(bool is_idle);

  // The rate, in bytes per second, at which the compactions that are due end within seconds. Call
  // after tune_level0(). Runs on Options::lane.
  [[nodiscard]] std::int64_t rate_of_debt();

  // Bounds the obsolete tables that wait for their deletion. Runs on Options::lane.
  void limit_trash();

  // Call before an ingest, so that the files that it adds to level 0 trigger no compaction.
  void expect_ingest();

  // Enables blob garbage collection while there is much garbage. Runs on Options::lane.
  void check_blob_garbage(port::Family family);

  // Compacts those ranges that held much data. Runs on Options::lane.
  void compact_removed_ranges(const std::vector<port::FamilyRange>& ranges);

  // Has the range's tables above the last level compacted. Runs on Options::lane.
  void suggest(const port::FamilyRange& range);

  // RocksDB restarts a failing compaction every second unless it is disabled. Runs on
  // Options::lane.
  void set_compacting(bool compacts);
  // Compacts however few files there are, to reclaim deleted and overwritten data. Runs on
  // Options::lane.
  void compact_now();

 private:
  Database& database_;
  const std::shared_ptr<RemovedRanges> removed_ = std::make_shared<RemovedRanges>();
  std::atomic<int> ingested_files_ = 0;  // at level 0 of one family, approximately
};

}  // namespace ostraka::engine_rocksdb
