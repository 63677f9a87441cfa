#include "storage/kv/types/list/segment_cursor.h"

#include "codec/command/result_value.h"
#include "port/engine_cache.h"
#include "storage/kv/types/list/list_positions.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

namespace ostraka::kv {
namespace {

// Reading this many bytes takes about as long as reading one more item.
constexpr std::size_t kBytesPerItem = 256;
// A segment of large items ends at this multiple of the work of a segment of small items.
constexpr std::size_t kSegmentWorkFactor = 4;

// Whether the numbers of two positions fit in one SegmentMatches.
bool are_near(std::uint64_t a, std::uint64_t b) {
  return std::max(a, b) - std::min(a, b) <= std::uint64_t{std::numeric_limits<std::int32_t>::max()};
}

void reverse(ListSegment& segment, SegmentMatches& matches) {
  std::ranges::reverse(segment.hashes);
  std::ranges::reverse(matches.items);
  for (SegmentMatches::Match& match : matches.items) {
    match.ordinal = static_cast<std::uint16_t>(segment.size() - 1 - match.ordinal);
  }
}

}  // namespace

SegmentCursor::SegmentCursor(ShardState& state, RowRange range, std::size_t prefix_bytes, Need need)
    : state_(state),
      segments_(*state.list_segments),
      range_(range),
      rest_(std::move(range)),
      prefix_bytes_(prefix_bytes),
      need_(need),
      hash_(ListSegment::hash_of(need.matches_of.value_or(""))) {
  segments_.make_room();
}

base::Result<const ListSegment*> SegmentCursor::next() {
  if (rest_.lower >= rest_.upper) {
    return nullptr;
  }
  if (kept_work_ >= state_.options.lists.step_items && port::EngineCache::is_memory_only()) {
    port::EngineCache::pause(
        {.family = kElementFamily, .lower = rest_.forward ? rest_.lower : rest_.upper});
    return base::fail(base::ErrorCode::not_in_memory);
  }
  OSTRAKA_ASSIGN(const ListSegment* const segment, find_next());
  (rest_.forward ? rest_.lower : rest_.upper) = rest_.forward ? segment->upper : segment->lower;
  return segment;
}

base::Result<const ListSegment*> SegmentCursor::find_next() {
  const bool forward = rest_.forward;
  const ListSegment* const known =
      forward ? segments_.first_after(rest_.lower) : segments_.last_before(rest_.upper);
  const bool begins_here =
      known != nullptr && (forward ? known->lower == rest_.lower : known->upper == rest_.upper);
  if (begins_here && is_applied(*known)) {
    if (meets_need(*known)) {
      return known;
    }
    OSTRAKA_ASSIGN(ListSegment again, read({known->lower, known->upper, forward}, true));
    // After a hash collision there is nothing to add.
    const bool adds = !again.matches.empty() || again.values.has_value();
    return hand_out(std::move(again), adds);
  }
  // Reads the rest of a segment that cannot be used, or the gap before the next segment.
  const bool is_inside =
      known != nullptr && (forward ? known->lower <= rest_.lower : known->upper >= rest_.upper);
  RowRange range = rest_;
  if (known != nullptr && forward) {
    range.upper = std::min(range.upper, is_inside ? known->upper : known->lower);
  } else if (known != nullptr) {
    range.lower = std::max(range.lower, is_inside ? known->lower : known->upper);
  }
  OSTRAKA_ASSIGN(ListSegment fresh, read(range, false));
  // A queue would get a tiny segment for the pushes between any two searches.
  const bool is_short_end = fresh.lower == range.lower && fresh.upper == range.upper &&
                            (range.lower == range_.lower || range.upper == range_.upper);
  const bool is_kept = !is_inside && !is_short_end && is_applied(fresh);
  return hand_out(std::move(fresh), is_kept);
}

bool SegmentCursor::meets_need(const ListSegment& segment) const {
  if (need_.values && !segment.values.has_value()) {
    return false;
  }
  // count() is vectorised, unlike find().
  return !need_.matches_of.has_value() || segment.matches_of(*need_.matches_of) != nullptr ||
         std::ranges::count(segment.hashes, hash_) == 0;
}

bool SegmentCursor::is_applied(const ListSegment& segment) const {
  return !state_.buffer.elements.has_dry_run_write(segment.lower, segment.upper);
}

base::Result<ListSegment> SegmentCursor::read(const RowRange& range, bool is_whole) {
  const std::size_t items_max = state_.options.lists.segment_items;
  ListSegment segment;
  segment.lower = range.lower;
  segment.upper = range.upper;
  segment.prefix_bytes = prefix_bytes_;
  SegmentMatches matches;
  std::string values;
  codec::ResultWriter writer(values);
  std::uint64_t first_number = 0;
  last_work_ = 0;
  const auto rows = state_.buffer.elements.iter(range, Elements::CacheFill::no);
  for (; rows->valid(); rows->step()) {
    const base::ByteView row = rows->key();
    const base::ByteView place = row.substr(prefix_bytes_);
    const std::uint64_t number = list_positions::number_of(place);
    first_number = segment.size() == 0 ? number : first_number;
    if (!is_whole && (segment.size() == items_max || last_work_ >= kSegmentWorkFactor * items_max ||
                      !are_near(first_number, number))) {
      (range.forward ? segment.upper : segment.lower) =
          range.forward ? std::string(row) : std::string(row) + '\0';
      break;
    }
    const base::ByteView value = rows->value();
    if (value == need_.matches_of) {
      matches.add(place, segment.size());
    }
    if (need_.values) {
      writer.bytes(value);
    }
    segment.hashes.push_back(ListSegment::hash_of(value));
    last_work_ += 1 + value.size() / kBytesPerItem;
  }
  OSTRAKA_TRY(rows->status());
  if (!range.forward) {
    reverse(segment, matches);
  }
  if (!matches.items.empty()) {
    matches.value = *need_.matches_of;
    segment.matches.push_back(std::move(matches));
  }
  if (need_.values) {
    values.shrink_to_fit();
    segment.values = std::move(values);
  }
  return segment;
}

const ListSegment* SegmentCursor::hand_out(ListSegment segment, bool is_kept) {
  if (!is_kept) {
    return &unkept_.emplace_back(std::move(segment));
  }
  kept_work_ += last_work_;
  return &segments_.keep(std::move(segment));
}

}  // namespace ostraka::kv
