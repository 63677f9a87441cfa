#include "platform/engine_rocksdb/compaction/compaction_tuner.h"

#include "platform/engine_rocksdb/internal/database.h"
#include "platform/engine_rocksdb/internal/db_options.h"
#include "platform/engine_rocksdb/internal/environment.h"
#include "platform/engine_rocksdb/internal/tables.h"

#include <rocksdb/sst_file_manager.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <tuple>
#include <utility>

namespace ostraka::engine_rocksdb {
namespace {

// Below this average file size, level 0 may have kLevel0FilesSmall files.
constexpr std::uint64_t kSmallFileBytes = std::uint64_t{1} << 20;
// An ingest leaves three files: the preceding flush, its range tombstones and its table.
constexpr int kFilesOfAnIngest = 3;
// The first compaction rewrites a whole level, so it must free at least this fraction of a level.
constexpr std::uint64_t kLevelParts = 8;
constexpr std::uint64_t kRemovedBytesMin = std::uint64_t{4} << 20;
// Obsolete tables beyond this size are deleted at once instead of in steps.
constexpr std::uint64_t kTrashBytesMax = std::uint64_t{1} << 30;
// The rate limit lets the compactions that are due end within this time.
constexpr std::uint64_t kDebtSeconds = 10;
// The other families hold little data.
constexpr std::array kLargeFamilies = {port::Family::data, port::Family::history};

// The level 0 compaction trigger for this number and total size of files. Without `ingested`, a
// node that receives replicas would rewrite all its data for every third replica.
int level0_files(bool is_idle, std::size_t files, std::uint64_t bytes, int ingested) {
  if (is_idle) {
    return kLevel0FilesIdle;
  }
  return bytes < files * kSmallFileBytes ? kLevel0FilesSmall
                                         : std::min(kLevel0Files + ingested, kLevel0FilesSmall);
}

}  // namespace

bool CompactionTuner::tune_level0(bool is_idle) {
  std::uint64_t waiting = 0;  // stays zero if RocksDB cannot report it
  std::ignore = database_.db().GetAggregatedIntProperty(
      rocksdb::DB::Properties::kCurSizeAllMemTables, &waiting);
  // In that case the write rate is low only because writes are held back.
  const bool held_back = waiting > database_.options().write_buffer_size;
  bool is_behind = held_back;
  // A higher trigger would undo compact_now(). The deletes in a single table would then never be
  // compacted, because a full disk accepts no writes that could add a second table.
  const bool is_short = database_.location().space().is_short();
  for (const port::Family family : kLargeFamilies) {
    rocksdb::ColumnFamilyMetaData tables;
    database_.db().GetColumnFamilyMetaData(database_.handle(family), &tables);
    const rocksdb::LevelMetaData& level = tables.levels.front();
    if (family == port::Family::data && std::cmp_less(level.files.size(), kFilesOfAnIngest)) {
      ingested_files_.store(0);  // they were compacted
    }
    const int wanted = is_short ? 1
                                : level0_files(is_idle && !held_back, level.files.size(),
                                               level.size, ingested_files_.load());
    // RocksDB up to 9.10 may lose an option that is set during a flush, so read it back each time.
    if (wanted !=
        database_.db().GetOptions(database_.handle(family)).level0_file_num_compaction_trigger) {
      std::ignore = database_.db().SetOptions(
          database_.handle(family),
          {{"level0_file_num_compaction_trigger", std::to_string(wanted)}});
    }
    is_behind =
        is_behind || std::cmp_greater_equal(level.files.size(),
                                            std::min(wanted + kLevel0Files, kLevel0FilesSlowdown));
  }
  return is_behind;
}

// When a load ends, the rate of the incoming writes drops to zero while the debt is at its highest.
std::int64_t CompactionTuner::rate_of_debt() {
  std::uint64_t due = 0;  // stays zero if RocksDB cannot report it
  std::ignore = database_.db().GetAggregatedIntProperty(
      rocksdb::DB::Properties::kEstimatePendingCompactionBytes, &due);
  return std::min(static_cast<std::int64_t>(due / kDebtSeconds), kBackgroundRateMax);
}

// RocksDB takes the limit only as a share of all its files, which grow with the database.
void CompactionTuner::limit_trash() {
  rocksdb::SstFileManager& files = *database_.options().sst_file_manager;
  const std::uint64_t total = std::max(files.GetTotalSize(), kTrashBytesMax);
  files.SetMaxTrashDBRatio(
      std::min(kTrashShareMax, static_cast<double>(kTrashBytesMax) / static_cast<double>(total)));
}

void CompactionTuner::expect_ingest() {
  const int ingested = std::min(ingested_files_.load() + kFilesOfAnIngest, kLevel0FilesSmall);
  ingested_files_.store(ingested);
  const int wanted = std::min(kLevel0Files + ingested, kLevel0FilesSmall);
  for (const port::Family family : kLargeFamilies) {
    const int now =
        database_.db().GetOptions(database_.handle(family)).level0_file_num_compaction_trigger;
    if (now >= kLevel0Files && now < wanted) {  // otherwise idle, or short of space
      std::ignore = database_.db().SetOptions(
          database_.handle(family),
          {{"level0_file_num_compaction_trigger", std::to_string(wanted)}});
    }
  }
}

void CompactionTuner::set_compacting(bool compacts) {
  for (rocksdb::ColumnFamilyHandle* family : database_.handles()) {
    if (database_.db().GetOptions(family).disable_auto_compactions == compacts) {
      std::ignore = database_.db().SetOptions(
          family, {{"disable_auto_compactions", compacts ? "false" : "true"}});
    }
  }
}

void CompactionTuner::compact_now() {
  for (const port::Family family : kLargeFamilies) {
    std::ignore = database_.db().SetOptions(
        database_.handle(family),
        {{"level0_file_num_compaction_trigger", "1"}, {"disable_auto_compactions", "false"}});
  }
}

// Large values are stored in blob files, so that compactions do not copy them.
//
// A blob file is deleted when nothing refers to it. Compactions can relocate the live values of old
// files, but RocksDB would relocate half of them in each compaction, garbage or not. Blob garbage
// collection is therefore on only while the garbage exceeds the live data. Each relocated byte then
// frees at least one byte, and the engine uses at most about twice the size of its data.
void CompactionTuner::check_blob_garbage(port::Family family) {
  using Properties = rocksdb::DB::Properties;
  rocksdb::ColumnFamilyHandle* const values = database_.handle(family);
  const auto bytes = [&](const std::string& property) {
    std::uint64_t value = 0;  // stays zero if RocksDB cannot report it
    std::ignore = database_.db().GetIntProperty(values, property, &value);
    return value;
  };
  const std::uint64_t garbage = bytes(Properties::kLiveBlobFileGarbageSize);
  const std::uint64_t all =
      bytes(Properties::kLiveBlobFileSize) + bytes(Properties::kLiveSstFilesSize);
  const std::uint64_t alive = all - std::min(all, garbage);
  // Garbage from between two compactions mostly disappears without relocation. On a small disk the
  // threshold is lower, because relocation needs space of its own.
  std::uint64_t ignored = database_.options().write_buffer_size * std::uint64_t{kLevel0Files};
  const DiskSpace room = database_.location().space();
  if (room.total > 0) {
    ignored = std::min(ignored, room.total / 8);
  }
  const bool collect =
      garbage > std::max(alive, ignored) && (!room.is_mostly_used() || room.free > alive);
  if (collect != database_.db().GetOptions(values).enable_blob_garbage_collection) {
    std::ignore = database_.db().SetOptions(
        values, {{"enable_blob_garbage_collection", collect ? "true" : "false"}});
  }
}

void CompactionTuner::compact_removed_ranges(const std::vector<port::FamilyRange>& ranges) {
  std::vector<port::FamilyRange> large;
  for (const port::FamilyRange& range : ranges) {
    std::uint64_t bytes = 0;  // both stay zero if RocksDB cannot report them
    std::uint64_t all = 0;
    const rocksdb::Range native(range.lower, range.upper);
    std::ignore =
        database_.db().GetApproximateSizes(database_.handle(range.family), &native, 1, &bytes);
    std::ignore = database_.db().GetIntProperty(database_.handle(range.family),
                                                rocksdb::DB::Properties::kLiveSstFilesSize, &all);
    const std::uint64_t level = std::min(all, database_.options().max_bytes_for_level_base);
    if (bytes >= std::max(kRemovedBytesMin, level / kLevelParts)) {
      removed_->add(large.emplace_back(range));
    }
  }
  // A failed flush is a background error, which the listener reports.
  if (large.empty() || !flush_all(database_).has_value()) {
    return;
  }
  for (const port::FamilyRange& range : large) {  // it may have been flushed before
    suggest(range);
  }
}

void CompactionTuner::suggest(const port::FamilyRange& range) {
  const rocksdb::Slice lower(range.lower);
  const rocksdb::Slice upper(range.upper);
  std::ignore = database_.db().SuggestCompactRange(database_.handle(range.family), &lower, &upper);
}

}  // namespace ostraka::engine_rocksdb
