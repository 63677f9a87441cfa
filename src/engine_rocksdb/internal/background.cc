// What RocksDB does in the background, by how much is written.
//
// Level 0 is merged late (db_options.cc), which halves what a load costs, and each of its files may
// have to be asked by a read. When a load has gone, nothing would ever merge what it left. So
// an engine that takes few writes is told to merge at two files, and to wait again when they come.
// Large values lie beside the tables (blob_garbage.cc): a flush of them leaves a table of a few
// kilobytes, and merging it costs as much as if it were large, since all of the next level is
// rewritten. Of those there may be more.
//
// The log shares the disk: a flush that writes all it has as fast as it can keeps every log batch
// waiting for a tenth of a second. So flushes and merges write at a steady pace, a multiple of what
// comes in, and without a bound only when they have fallen behind.
#include "engine_rocksdb/internal/batch.h"
#include "engine_rocksdb/internal/db_options.h"
#include "engine_rocksdb/internal/engine.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <iterator>
#include <string>
#include <tuple>
#include <utility>

namespace ostraka::engine_rocksdb {
namespace {

// In one `rest_interval`. Below it even merging at two files costs a few per cent of a core.
constexpr std::size_t kRestingBytesMax = std::size_t{512} << 10;
// Each byte is written once by a flush and two to four times by merges.
constexpr std::int64_t kPacePerByte = 6;
// The average of level 0, below which it may have kLevel0FilesSmall of them.
constexpr std::uint64_t kSmallFileBytes = std::uint64_t{1} << 20;
// That wait to be looked at; the space of others comes back with the usual merges.
constexpr std::size_t kRemovedRangesMax = 1024;
// An ingest leaves so many: of the flush before it, of the ranges that it clears, and its table.
constexpr int kFilesOfAnIngest = 3;
// Copies leave one after the other, and each merge rewrites those that are still there. So under
// load removed ranges wait for so many intervals without another one, and no longer than the
// second.
constexpr int kRemovedQuietIntervals = 5;
constexpr int kRemovedIntervalsMax = 30;
// The others hold little.
constexpr std::array kLargeFamilies = {port::Family::data, port::Family::history};

// How many files at level 0 start a merge, where there are so many that take so much together.
// Without `ingested` a node that gets copies would rewrite all that it has for every third one.
int level0_files(bool resting, std::size_t files, std::uint64_t bytes, int ingested) {
  if (resting) {
    return kLevel0FilesResting;
  }
  return bytes < files * kSmallFileBytes ? kLevel0FilesSmall
                                         : std::min(kLevel0Files + ingested, kLevel0FilesSmall);
}

}  // namespace

bool Database::look_at_level0(bool resting) {
  std::uint64_t waiting = 0;  // stays zero when RocksDB cannot tell
  std::ignore =
      db_->GetAggregatedIntProperty(rocksdb::DB::Properties::kCurSizeAllMemTables, &waiting);
  // Then few writes come because they are held back.
  const bool held_back = waiting > options_.write_buffer_size;
  bool is_behind = held_back;
  for (const port::Family family : kLargeFamilies) {
    rocksdb::ColumnFamilyMetaData tables;
    db_->GetColumnFamilyMetaData(handle(family), &tables);
    const rocksdb::LevelMetaData& level = tables.levels.front();
    if (family == port::Family::data && std::cmp_less(level.files.size(), kFilesOfAnIngest)) {
      ingested_files_.store(0);  // they were merged
    }
    const int wanted =
        level0_files(resting && !held_back, level.files.size(), level.size, ingested_files_.load());
    // RocksDB up to 9.10 may forget what is set during a flush: it is asked each time.
    if (wanted != db_->GetOptions(handle(family)).level0_file_num_compaction_trigger) {
      std::ignore = db_->SetOptions(
          handle(family), {{"level0_file_num_compaction_trigger", std::to_string(wanted)}});
    }
    is_behind = is_behind || std::cmp_greater_equal(level.files.size(), wanted + kLevel0Files);
  }
  return is_behind;
}

void Database::expect_ingest() {
  const int ingested = std::min(ingested_files_.load() + kFilesOfAnIngest, kLevel0FilesSmall);
  ingested_files_.store(ingested);
  const int wanted = std::min(kLevel0Files + ingested, kLevel0FilesSmall);
  for (const port::Family family : kLargeFamilies) {
    const int now = db_->GetOptions(handle(family)).level0_file_num_compaction_trigger;
    if (now >= kLevel0Files && now < wanted) {  // else it rests, or is short of room
      std::ignore = db_->SetOptions(
          handle(family), {{"level0_file_num_compaction_trigger", std::to_string(wanted)}});
    }
  }
}

void Database::set_merging(bool merges) {
  for (rocksdb::ColumnFamilyHandle* family : handles_) {
    if (db_->GetOptions(family).disable_auto_compactions == merges) {
      std::ignore =
          db_->SetOptions(family, {{"disable_auto_compactions", merges ? "false" : "true"}});
    }
  }
}

void Database::merge_now() {
  for (const port::Family family : kLargeFamilies) {
    std::ignore = db_->SetOptions(handle(family), {{"level0_file_num_compaction_trigger", "1"},
                                                   {"disable_auto_compactions", "false"}});
  }
}

std::int64_t background_pace(std::size_t written_bytes, base::Duration time) {
  const std::int64_t wanted =
      static_cast<std::int64_t>(written_bytes) * kPacePerByte * 1000 / time.as_milliseconds();
  return std::clamp(wanted, kBackgroundPaceMin, kBackgroundPaceMax);
}

void RocksEngine::watch_writes(const Batch& batch) {
  written_bytes_ += batch.bytes();
  removed_ = removed_ || batch.removes();
  removed_quiet_ = batch.removed_ranges().empty() ? removed_quiet_ : 0;
  if (removed_ranges_.size() < kRemovedRangesMax) {
    std::ranges::copy(batch.removed_ranges(), std::back_inserter(removed_ranges_));
  }
  // Faster at once, slower only when the interval has shown it.
  const std::int64_t wanted = background_pace(written_bytes_, options_.rest_interval);
  if (wanted > pace()) {
    database_->pace().SetBytesPerSecond(wanted);
  }
  if (!watching_) {
    watching_ = true;
    rest_->arm(executor_.now() + options_.rest_interval);
  }
}

std::vector<port::FamilyRange> RocksEngine::take_removed(bool resting) {
  if (removed_ranges_.empty()) {
    return {};
  }
  if (!resting && !lacks_room_ && ++removed_quiet_ < kRemovedQuietIntervals &&
      ++removed_age_ < kRemovedIntervalsMax && removed_ranges_.size() < kRemovedRangesMax / 4) {
    return {};
  }
  removed_age_ = 0;
  return std::exchange(removed_ranges_, {});
}

void RocksEngine::look_at_writes() {
  const bool resting = written_bytes_ <= kRestingBytesMax;
  // Also when nothing follows a load. An engine at rest is looked at again after its next write.
  watching_ = !resting;
  if (watching_) {
    rest_->arm(executor_.now() + options_.rest_interval);
  }
  const std::int64_t wanted = background_pace(written_bytes_, options_.rest_interval);
  written_bytes_ = 0;
  if (health_ != Health::good || !location_.compactions) {
    return;
  }
  executor_.run_blocking(
      options_.lane,
      [database = database_, resting, wanted, ranges = take_removed(resting)] {
        if (const Database::Use use(*database); use) {
          const bool behind = database->look_at_level0(resting);
          database->pace().SetBytesPerSecond(behind ? kBackgroundPaceMax : wanted);
          database->look_at_blob_garbage(port::Family::data);
          database->look_at_blob_garbage(port::Family::history);
          if (!database->damage().text().empty()) {
            database->set_merging(false);
          } else {
            database->look_at_removed(ranges);
          }
        }
      },
      [] {});
}

}  // namespace ostraka::engine_rocksdb
