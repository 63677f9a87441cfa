#include "engine_rocksdb/compaction/compaction_tuner.h"

#include "engine_rocksdb/internal/database.h"
#include "engine_rocksdb/internal/db_options.h"
#include "engine_rocksdb/internal/environment.h"
#include "engine_rocksdb/internal/tables.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <tuple>
#include <utility>

namespace ostraka::engine_rocksdb {
namespace {

// The average of level 0, below which it may have kLevel0FilesSmall of them.
constexpr std::uint64_t kSmallFileBytes = std::uint64_t{1} << 20;
// An ingest leaves so many: of the flush before it, of the ranges that it clears, and its table.
constexpr int kFilesOfAnIngest = 3;
// The first merge rewrites a level, whatever was removed: it has to free this part of one.
constexpr std::uint64_t kLevelParts = 8;
constexpr std::uint64_t kRemovedBytesMin = std::uint64_t{4} << 20;
// The others hold little.
constexpr std::array kLargeFamilies = {port::Family::data, port::Family::history};

// How many files at level 0 start a merge, where there are so many that take so much together.
// Without `ingested` a node that gets copies would rewrite all that it has for every third one.
int level0_files(bool is_idle, std::size_t files, std::uint64_t bytes, int ingested) {
  if (is_idle) {
    return kLevel0FilesIdle;
  }
  return bytes < files * kSmallFileBytes ? kLevel0FilesSmall
                                         : std::min(kLevel0Files + ingested, kLevel0FilesSmall);
}

}  // namespace

bool CompactionTuner::tune_level0(bool is_idle) {
  std::uint64_t waiting = 0;  // stays zero when RocksDB cannot tell
  std::ignore = database_.db().GetAggregatedIntProperty(
      rocksdb::DB::Properties::kCurSizeAllMemTables, &waiting);
  // Then few writes come because they are held back.
  const bool held_back = waiting > database_.options().write_buffer_size;
  bool is_behind = held_back;
  for (const port::Family family : kLargeFamilies) {
    rocksdb::ColumnFamilyMetaData tables;
    database_.db().GetColumnFamilyMetaData(database_.handle(family), &tables);
    const rocksdb::LevelMetaData& level = tables.levels.front();
    if (family == port::Family::data && std::cmp_less(level.files.size(), kFilesOfAnIngest)) {
      ingested_files_.store(0);  // they were merged
    }
    const int wanted =
        level0_files(is_idle && !held_back, level.files.size(), level.size, ingested_files_.load());
    // RocksDB up to 9.10 may forget what is set during a flush: it is asked each time.
    if (wanted !=
        database_.db().GetOptions(database_.handle(family)).level0_file_num_compaction_trigger) {
      std::ignore = database_.db().SetOptions(
          database_.handle(family),
          {{"level0_file_num_compaction_trigger", std::to_string(wanted)}});
    }
    is_behind = is_behind || std::cmp_greater_equal(level.files.size(), wanted + kLevel0Files);
  }
  return is_behind;
}

void CompactionTuner::expect_ingest() {
  const int ingested = std::min(ingested_files_.load() + kFilesOfAnIngest, kLevel0FilesSmall);
  ingested_files_.store(ingested);
  const int wanted = std::min(kLevel0Files + ingested, kLevel0FilesSmall);
  for (const port::Family family : kLargeFamilies) {
    const int now =
        database_.db().GetOptions(database_.handle(family)).level0_file_num_compaction_trigger;
    if (now >= kLevel0Files && now < wanted) {  // else it rests, or is short of room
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

// Large values lie in files of their own ("blobs"), so that merging tables does not copy them.
//
// A file goes when nothing refers to it. What is left in old ones can be moved by the merges, and
// RocksDB would move half of it with each of them, garbage or not. So it is told to only while
// overwritten values take more than everything else: then each byte that is moved gives back as
// much, and the engine takes at most about twice its data.
void CompactionTuner::check_blob_garbage(port::Family family) {
  using Properties = rocksdb::DB::Properties;
  rocksdb::ColumnFamilyHandle* const values = database_.handle(family);
  const auto bytes = [&](const std::string& property) {
    std::uint64_t value = 0;  // stays zero when RocksDB cannot tell
    std::ignore = database_.db().GetIntProperty(values, property, &value);
    return value;
  };
  const std::uint64_t garbage = bytes(Properties::kLiveBlobFileGarbageSize);
  const std::uint64_t all =
      bytes(Properties::kLiveBlobFileSize) + bytes(Properties::kLiveSstFilesSize);
  const std::uint64_t alive = all - std::min(all, garbage);
  // What comes between two merges is not worth a copy: most of it goes by itself. On a small disk
  // there is less to wait for, and what is moved needs room of its own.
  std::uint64_t ignored = database_.options().write_buffer_size * std::uint64_t{kLevel0Files};
  const DiskSpace room = disk_space_at(database_.location().root);
  if (room.total > 0) {
    ignored = std::min(ignored, room.total / 8);
  }
  const bool collect =
      garbage > std::max(alive, ignored) && (!room.is_short() || room.free > alive);
  if (collect != database_.db().GetOptions(values).enable_blob_garbage_collection) {
    std::ignore = database_.db().SetOptions(
        values, {{"enable_blob_garbage_collection", collect ? "true" : "false"}});
  }
}

void CompactionTuner::compact_removed_ranges(const std::vector<port::FamilyRange>& ranges) {
  std::vector<port::FamilyRange> large;
  for (const port::FamilyRange& range : ranges) {
    std::uint64_t bytes = 0;  // both stay zero when RocksDB cannot tell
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
  // A flush that fails is a background error, which the listener tells.
  if (large.empty() || !flush_all(database_).has_value()) {
    return;
  }
  for (const port::FamilyRange& range : large) {  // it may have been flushed before
    const rocksdb::Slice lower(range.lower);
    const rocksdb::Slice upper(range.upper);
    std::ignore =
        database_.db().SuggestCompactRange(database_.handle(range.family), &lower, &upper);
  }
}

}  // namespace ostraka::engine_rocksdb
