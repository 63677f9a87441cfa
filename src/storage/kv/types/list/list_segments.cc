#include "storage/kv/types/list/list_segments.h"

#include "base/assert.h"
#include "base/hash.h"
#include "storage/kv/types/list/list_positions.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::kv {
namespace {

// The hard limit, as a multiple of ListLimits::segments_bytes_max. It exceeds what one operation
// needs, or that operation would lose its progress again and again.
constexpr std::size_t kHardLimitFactor = 4;
// After this many calls of trim() without an operation, no scan is in progress.
constexpr std::uint32_t kPausedTrimsMax = 16;
constexpr std::uint32_t kIdleTrimsMax = 1024;

}  // namespace

void SegmentMatches::add(base::ByteView place, std::size_t ordinal) {
  const std::uint64_t number = list_positions::number_of(place);
  if (items.empty()) {
    origin = number;
  }
  Match match{.offset = static_cast<std::int32_t>(number - origin),
              .ordinal = static_cast<std::uint16_t>(ordinal)};
  if (list_positions::is_inserted(place)) {
    suffixes.emplace_back(place.substr(list_positions::kNumberBytes));
    match.suffix = static_cast<std::uint16_t>(suffixes.size());
  }
  items.push_back(match);
}

std::string SegmentMatches::place_of(const Match& match) const {
  std::string place = list_positions::at(origin + static_cast<std::uint64_t>(match.offset));
  if (match.suffix != 0) {
    place.append(suffixes[match.suffix - 1U]);
  }
  return place;
}

std::uint32_t ListSegment::hash_of(base::ByteView value) {
  return static_cast<std::uint32_t>(base::hash64(value));
}

const SegmentMatches* ListSegment::matches_of(base::ByteView value) const {
  const auto found = std::ranges::find(matches, value, &SegmentMatches::value);
  return found == matches.end() ? nullptr : &*found;
}

bool ListSegment::remove(base::ByteView row) {
  const base::ByteView place = row.substr(prefix_bytes);
  for (SegmentMatches& some : matches) {
    const auto found = std::ranges::lower_bound(
        some.items, place, std::less<>(),
        [&some](const SegmentMatches::Match& match) { return some.place_of(match); });
    if (found == some.items.end() || some.place_of(*found) != place) {
      continue;
    }
    const std::uint16_t ordinal = found->ordinal;
    some.items.erase(found);
    hashes.erase(hashes.begin() + ordinal);
    values.reset();
    std::erase_if(matches, [](const SegmentMatches& each) { return each.items.empty(); });
    for (SegmentMatches& each : matches) {
      for (SegmentMatches::Match& match : each.items) {
        match.ordinal =
            static_cast<std::uint16_t>(match.ordinal - (match.ordinal > ordinal ? 1 : 0));
      }
    }
    return true;
  }
  return false;
}

std::size_t ListSegment::memory() const {
  std::size_t bytes = sizeof(ListSegment) + lower.size() + 2 * upper.size() +
                      hashes.capacity() * sizeof(std::uint32_t) +
                      (values.has_value() ? values->capacity() : 0);
  for (const SegmentMatches& some : matches) {
    bytes += sizeof(SegmentMatches) + some.value.size() +
             some.items.capacity() * sizeof(SegmentMatches::Match) +
             some.suffixes.size() * list_positions::kListPositionBytesMax;
  }
  return bytes;
}

ListSegments::ListSegments(ShardState& state) : state_(state) {
  state_.list_segments = this;
  state_.buffer.elements.watcher = this;
}

ListSegments::~ListSegments() {
  state_.list_segments = nullptr;
  state_.buffer.elements.watcher = nullptr;
}

const ListSegment* ListSegments::first_after(base::ByteView row) const {
  const auto found = segments_.upper_bound(row);
  return found == segments_.end() ? nullptr : &found->second;
}

const ListSegment* ListSegments::last_before(base::ByteView row) const {
  const auto found = segments_.upper_bound(row);
  if (found != segments_.end() && found->second.lower < row) {
    return &found->second;
  }
  return found == segments_.begin() ? nullptr : &std::prev(found)->second;
}

const ListSegment& ListSegments::keep(ListSegment segment) {
  const auto [place, is_new] = segments_.try_emplace(segment.upper);
  ListSegment& kept = place->second;
  const std::size_t others = bytes_ - (is_new ? 0 : kept.memory());
  if (is_new) {
    kept = std::move(segment);
  } else {
    OSTRAKA_ASSERT(kept.lower == segment.lower && kept.hashes == segment.hashes,
                   "a segment describes the rows of its range");
    std::ranges::move(segment.matches, std::back_inserter(kept.matches));
    if (segment.values.has_value()) {
      kept.values = std::move(segment.values);
    }
  }
  set_bytes(others + kept.memory());
  return kept;
}

void ListSegments::on_row_written(base::ByteView row, bool is_removed) {
  const auto found = segments_.upper_bound(row);
  if (found == segments_.end() || row < found->second.lower) {
    return;
  }
  const std::size_t others = bytes_ - found->second.memory();
  if (is_removed && found->second.remove(row)) {
    set_bytes(others + found->second.memory());
  } else {
    segments_.erase(found);
    set_bytes(others);
  }
}

void ListSegments::make_room() {
  ++uses_;
  idle_trims_ = 0;
  if (bytes_ > kHardLimitFactor * state_.options.lists.segments_bytes_max) {
    forget_rows();
  }
}

void ListSegments::trim() {
  if (!share_.has_value() || ++idle_trims_ < kPausedTrimsMax) {
    return;
  }
  if (idle_trims_ >= kIdleTrimsMax ||
      bytes_ > std::min(state_.options.lists.segments_bytes_max, share_->allowance())) {
    forget_rows();
  } else if (idle_trims_ == kPausedTrimsMax) {
    forget_values();
  }
}

void ListSegments::forget_values() {
  std::size_t bytes = 0;
  for (auto& [upper, segment] : segments_) {
    segment.values.reset();
    bytes += segment.memory();
  }
  set_bytes(bytes);
}

void ListSegments::forget_list(base::ByteView rows) {
  std::size_t bytes = bytes_;
  auto place = segments_.upper_bound(rows);
  while (place != segments_.end() && place->first.starts_with(rows)) {
    bytes -= place->second.memory();
    place = segments_.erase(place);
  }
  set_bytes(bytes);
}

void ListSegments::forget_rows() {
  segments_.clear();
  set_bytes(0);
}

void ListSegments::set_bytes(std::size_t bytes) {
  bytes_ = bytes;
  if (bytes == 0) {
    share_.reset();
    return;
  }
  if (!share_.has_value()) {
    share_.emplace(state_.options.cache_budget);
  }
  share_->hold(bytes);
}

}  // namespace ostraka::kv
