#include "platform/engine_rocksdb/compaction/write_load.h"

#include "platform/engine_rocksdb/internal/db_options.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::engine_rocksdb {
namespace {

// Per `idle_interval`. Below it, even compacting at two files costs only a few percent of a core.
constexpr std::size_t kIdleBytesMax = std::size_t{512} << 10;
// Each byte is written once by a flush and two to four times by compactions.
constexpr std::int64_t kRatePerByte = 6;
// Limit on pending ranges. Ordinary compactions reclaim the space of any others.
constexpr std::size_t kRemovedRangesMax = 1024;
// Replicas leave one after another, and each compaction rewrites those that remain. Under load,
// removed ranges therefore wait for several intervals without a new removal, up to a maximum.
constexpr int kRemovedQuietIntervals = 5;
constexpr int kRemovedIntervalsMax = 30;

}  // namespace

std::int64_t background_rate(std::size_t written_bytes, base::Duration time) {
  const std::int64_t wanted =
      static_cast<std::int64_t>(written_bytes) * kRatePerByte * 1000 / time.as_milliseconds();
  return std::clamp(wanted, kBackgroundRateMin, kBackgroundRateMax);
}

void WriteLoad::add(std::size_t bytes, const std::vector<port::FamilyRange>& removed_ranges) {
  written_bytes_ += bytes;
  removed_quiet_ = removed_ranges.empty() ? removed_quiet_ : 0;
  if (removed_ranges_.size() < kRemovedRangesMax) {
    std::ranges::copy(removed_ranges, std::back_inserter(removed_ranges_));
  }
}

bool WriteLoad::is_light() const { return written_bytes_ <= kIdleBytesMax; }

std::int64_t WriteLoad::wanted_rate() const { return background_rate(written_bytes_, interval_); }

std::vector<port::FamilyRange> WriteLoad::take_removed(bool at_once) {
  if (removed_ranges_.empty()) {
    return {};
  }
  if (!at_once && ++removed_quiet_ < kRemovedQuietIntervals &&
      ++removed_age_ < kRemovedIntervalsMax && removed_ranges_.size() < kRemovedRangesMax / 4) {
    return {};
  }
  removed_age_ = 0;
  return std::exchange(removed_ranges_, {});
}

}  // namespace ostraka::engine_rocksdb
