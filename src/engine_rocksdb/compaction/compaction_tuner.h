// Adjusts RocksDB's compaction options to the load while the database is open.
//
// Level 0 is compacted late (db_options.cc), which halves the cost of a load, but a read may have
// to consult each of its files. After the load nothing would compact what it left, so an engine
// with few writes compacts at two files. A flush of large values, which go to blob files, leaves a
// table of a few kilobytes. Compacting it rewrites the next level all the same, so more such tables
// are allowed.
//
// Threads: as stated for each method. The caller holds a Database::Use.
#pragma once

#include "engine_rocksdb/compaction/removed_ranges.h"
#include "port/engine.h"

#include <atomic>
#include <memory>
#include <vector>

namespace ostraka::engine_rocksdb {

class Database;

class CompactionTuner {
 public:
  explicit CompactionTuner(Database& database) : database_(database) {}

  // To be installed in RocksDB's options. Marks the tables that cover large removed ranges.
  [[nodiscard]] const std::shared_ptr<RemovedRanges>& removed_ranges() const { return removed_; }

  // How many files may lie at level 0, by what lies there and whether few writes come. Returns
  // whether flushes or merges have not kept up with what is written. On the lane of Options.
  [[nodiscard]] bool tune_level0(bool is_idle);

  // Before an ingest: what it adds to level 0 starts no merge. While the database is in use.
  void expect_ingest();

  // Has the space of overwritten large values given back, when there is much of it. On the lane of
  // Options, while the database is in use.
  void check_blob_garbage(port::Family family);

  // Has those merged away that held much. On the lane of Options, while the database is in use.
  void compact_removed_ranges(const std::vector<port::FamilyRange>& ranges);

  // A merge that cannot end is begun again each second, so it is told not to. On the lane of
  // Options.
  void set_compacting(bool compacts);
  // Merges what there is, however few files that are: what was removed or overwritten gives its
  // room back. On the lane of Options.
  void compact_now();

 private:
  Database& database_;
  const std::shared_ptr<RemovedRanges> removed_ = std::make_shared<RemovedRanges>();
  std::atomic<int> ingested_files_ = 0;  // at level 0 of one family, approximately
};

}  // namespace ostraka::engine_rocksdb
