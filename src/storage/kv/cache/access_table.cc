#include "storage/kv/cache/access_table.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace ostraka::kv {
namespace {

constexpr std::size_t kCellsPerSet = 8;
constexpr std::size_t kCellsMin = 64;
constexpr std::size_t kCellsMax = std::size_t{1} << 22;
constexpr unsigned kTimeBits = 26;
constexpr std::uint32_t kTimeMask = (std::uint32_t{1} << kTimeBits) - 1;
constexpr std::uint32_t kCountMax = 63;
// The time advances about this often while each key is used once. It therefore wraps around only
// after 16,384 accesses per key.
constexpr std::size_t kTicksPerTurnover = 4096;
// Counts halve every 2^16 ticks, so that keys that were popular long ago can leave.
constexpr unsigned kHalfLifeBits = 16;
constexpr std::size_t kSampleCells = 256;
constexpr std::size_t kSampleProbesMax = 16'384;

std::uint32_t tag_of(std::uint64_t hash) {
  return std::max(static_cast<std::uint32_t>(hash >> 32), std::uint32_t{1});
}

}  // namespace

std::size_t AccessTable::set_begin(std::uint32_t tag) const {
  return (tag * kCellsPerSet) & (cells_.size() - 1);
}

std::size_t AccessTable::find(std::uint32_t tag) const {
  for (std::size_t i = 0; i < kCellsPerSet && !cells_.empty(); ++i) {
    if (cells_[set_begin(tag) + i].tag == tag) {
      return set_begin(tag) + i;
    }
  }
  return cells_.size();
}

AccessTable::Cell& AccessTable::claim(std::uint32_t tag) {
  const auto set = cells_.begin() + static_cast<std::ptrdiff_t>(set_begin(tag));
  Cell& cell = *std::ranges::max_element(set, set + kCellsPerSet, {}, [this](const Cell& each) {
    return each.tag == 0 ? kUnknown : coldness_of(each);
  });
  used_ += cell.tag == 0 ? 1 : 0;
  cell = {.tag = tag};
  return cell;
}

void AccessTable::grow() {
  const std::size_t size = std::max(kCellsMin, cells_.size() * 2);
  used_ = 0;
  for (const Cell& cell : std::exchange(cells_, std::vector<Cell>(size))) {
    if (cell.tag != 0) {
      claim(cell.tag) = cell;
    }
  }
}

void AccessTable::touch(std::uint64_t hash) {
  if (++touches_ > used_ / kTicksPerTurnover) {
    touches_ = 0;
    time_ = (time_ + 1) & kTimeMask;
  }
  if (used_ * 2 >= cells_.size() && cells_.size() < kCellsMax) {
    grow();
  }
  const std::size_t at = find(tag_of(hash));
  Cell& cell = at == cells_.size() ? claim(tag_of(hash)) : cells_[at];
  cell.count = std::min(count_of(cell) + 1, kCountMax) & kCountMax;
  cell.time = time_ & kTimeMask;
}

void AccessTable::forget(std::uint64_t hash) {
  if (const std::size_t at = find(tag_of(hash)); at != cells_.size()) {
    cells_[at] = {};
    --used_;
  }
}

void AccessTable::clear() {
  cells_ = std::vector<Cell>();
  used_ = 0;
}

std::uint32_t AccessTable::count_of(const Cell& cell) const {
  const std::uint32_t time = cell.time;
  const std::uint32_t count = cell.count;
  const std::uint32_t halvings =
      ((time_ >> kHalfLifeBits) - (time >> kHalfLifeBits)) & (kTimeMask >> kHalfLifeBits);
  return count >> std::min(halvings, std::uint32_t{31});
}

// Among keys with equal counts, the least recently used key is the coldest.
AccessTable::Coldness AccessTable::coldness_of(const Cell& cell) const {
  const std::uint32_t time = cell.time;
  const std::uint32_t age = (time_ - time) & kTimeMask;
  return order_ == Order::recency ? age : ((kCountMax - count_of(cell)) << kTimeBits) | age;
}

AccessTable::Coldness AccessTable::coldness_of(std::uint64_t hash) const {
  const std::size_t at = find(tag_of(hash));
  return at == cells_.size() ? kUnknown : coldness_of(cells_[at]);
}

// Cells are placed by hash, so consecutive cells are a random sample.
AccessTable::Coldness AccessTable::threshold(double fraction, std::uint64_t keys) {
  const auto unknown = static_cast<double>(keys > used_ ? keys - used_ : 0);
  const double wanted = (fraction * static_cast<double>(keys)) - unknown;
  std::vector<Coldness> sample;
  const std::size_t probes = wanted > 0 ? std::min(cells_.size(), kSampleProbesMax) : 0;
  for (std::size_t i = 0; i < probes && sample.size() < kSampleCells; ++i) {
    if (const Cell& cell = cells_[sample_from_++ & (cells_.size() - 1)]; cell.tag != 0) {
      sample.push_back(coldness_of(cell));
    }
  }
  if (sample.empty()) {
    return kUnknown;
  }
  const auto rank = static_cast<std::size_t>(wanted / static_cast<double>(used_) *
                                             static_cast<double>(sample.size()));
  const auto at = sample.begin() + static_cast<std::ptrdiff_t>(std::min(rank, sample.size() - 1));
  std::ranges::nth_element(sample, at, std::greater<>());
  return *at;
}

}  // namespace ostraka::kv
