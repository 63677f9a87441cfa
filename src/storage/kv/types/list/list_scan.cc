#include "storage/kv/types/list/list_scan.h"

#include "codec/command/result_value.h"
#include "codec/types/collection.h"
#include "storage/kv/apply/limits.h"
#include "storage/kv/apply/operation_flags.h"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace ostraka::kv {

using Direction = List::Direction;

namespace {

// Most searches end near their start, where a segment would be dropped by the next push or pop.
// They first try this fraction of a segment.
constexpr std::size_t kNearDivisor = 4;

std::unexpected<base::Error> too_short() {
  return base::fail(base::ErrorCode::corruption, "a list is shorter than its record says");
}

// The matches of one segment, as a search meets them.
struct Hit {
  const SegmentMatches* matches = nullptr;
  std::uint64_t passed = 0;  // items before the segment
  std::size_t segment_size = 0;
  bool is_forward = true;

  [[nodiscard]] std::size_t size() const { return matches->items.size(); }
  [[nodiscard]] const SegmentMatches::Match& at(std::size_t i) const {
    return matches->items[is_forward ? i : size() - 1 - i];
  }
  // From the start of the search.
  [[nodiscard]] std::uint64_t distance(std::size_t i) const {
    return passed + (is_forward ? at(i).ordinal : segment_size - 1 - at(i).ordinal);
  }
  [[nodiscard]] std::size_t count_within(std::uint64_t examined) const {
    std::size_t count = size();
    while (count > 0 && distance(count - 1) >= examined) {
      --count;
    }
    return count;
  }
};

// The first `count` of the encoded values.
base::ByteView first_values(base::ByteView values, std::uint64_t count) {
  codec::ResultReader reader(values);
  codec::ResultValue value;
  while (count > 0 && reader.take(value)) {
    --count;
  }
  return values.substr(0, values.size() - reader.remaining());
}

}  // namespace

ListScan::ListScan(ShardState& state, const List& list, const codec::Operation& operation)
    : state_(state),
      limits_(state.options.lists),
      list_(list),
      examined_max_(has_flag(operation, codec::kListLong) ? limits_.examined_max
                                                          : limits_.items_max),
      is_segmented_(has_flag(operation, codec::kListLong) && state.list_segments != nullptr &&
                    list.is_row_encoded() && list.size() > limits_.segmented_above) {}

bool ListScan::has_prefetched() const {
  return has_used_segments_ && state_.list_segments->is_prefetching;
}

SegmentCursor ListScan::segments(RowRange range, SegmentCursor::Need need) {
  has_used_segments_ = true;
  return {state_, std::move(range), list_.rows().size(), need};
}

ElementIterator ListScan::iter(const ListSegment& segment, Direction direction) const {
  return list_.iter(base::ByteView(segment.lower).substr(segment.prefix_bytes),
                    base::ByteView(segment.upper).substr(segment.prefix_bytes), direction);
}

base::Result<std::optional<std::string>> ListScan::position_at(std::uint64_t index) {
  const bool is_forward = index < list_.size() / 2;
  std::uint64_t steps = is_forward ? index : list_.size() - 1 - index;
  if (!list_.is_dense() && steps > examined_max_) {
    return std::optional<std::string>();
  }
  if (list_.is_dense() || !is_segmented_ || steps <= limits_.segment_items) {
    return list_.find_position(index);
  }
  const Direction direction = is_forward ? Direction::forward : Direction::reverse;
  SegmentCursor cursor = segments(list_.row_range(direction), {});
  for (;;) {
    OSTRAKA_ASSIGN(const ListSegment* const segment, cursor.next());
    if (segment == nullptr) {
      return too_short();
    }
    if (steps < segment->size()) {
      return List::position_after(iter(*segment, direction), steps);
    }
    steps -= segment->size();
  }
}

base::Result<ListScan::Matches> ListScan::search(const Query& query) {
  if (!is_segmented_) {
    return search_items(query);
  }
  Query near = query;
  near.examined = std::min<std::uint64_t>(query.examined, limits_.segment_items / kNearDivisor);
  OSTRAKA_ASSIGN(Matches matches, search_items(near));
  if (matches.count == query.wanted || near.examined == query.examined) {
    return matches;
  }
  return search_segments(query);
}

base::Result<ListScan::Matches> ListScan::search_items(const Query& query) const {
  const bool is_forward = query.direction == Direction::forward;
  Matches found;
  std::uint64_t seen = 0;
  ElementIterator items = list_.iter(query.direction);
  for (std::uint64_t looks = 0; items.valid() && looks < query.examined; items.next(), ++looks) {
    if (items.value() != query.value || ++seen <= query.skipped) {
      continue;
    }
    if (++found.count <= limits_.items_max) {
      found.items.push_back(
          {std::string(items.key()), is_forward ? looks : list_.size() - 1 - looks});
    }
    if (found.count == query.wanted) {
      break;
    }
  }
  OSTRAKA_TRY(items.status());
  if (found.count > limits_.items_max) {
    found.items = {};
  }
  return found;
}

// Lists the items only after the last pause, because each run begins again.
base::Result<ListScan::Matches> ListScan::search_segments(const Query& query) {
  const bool is_forward = query.direction == Direction::forward;
  const std::uint64_t examined = std::min(query.examined, list_.size());
  SegmentCursor cursor = segments(list_.row_range(query.direction), {.matches_of = query.value});
  std::vector<Hit> hits;
  Matches found;
  for (std::uint64_t passed = 0, seen = 0; passed < examined && found.count < query.wanted;) {
    OSTRAKA_ASSIGN(const ListSegment* const segment, cursor.next());
    if (segment == nullptr) {
      return too_short();
    }
    if (const SegmentMatches* const matches = segment->matches_of(query.value)) {
      hits.push_back({matches, passed, segment->size(), is_forward});
      seen += hits.back().count_within(examined);
      found.count = std::min(seen - std::min(seen, query.skipped), query.wanted);
    }
    passed += segment->size();
  }
  if (found.count > limits_.items_max || has_prefetched()) {
    return found;
  }
  found.items.reserve(found.count);
  std::uint64_t skipped = query.skipped;
  for (const Hit& hit : hits) {
    const std::size_t first = std::min<std::uint64_t>(skipped, hit.size());
    skipped -= first;
    for (std::size_t i = first; i < hit.size() && found.items.size() < found.count; ++i) {
      found.items.push_back({hit.matches->place_of(hit.at(i)),
                             is_forward ? hit.distance(i) : list_.size() - 1 - hit.distance(i)});
    }
  }
  return found;
}

base::Result<bool> ListScan::append_values(Span span, std::string& results) {
  if (span.count > examined_max_) {
    return false;
  }
  OSTRAKA_ASSIGN(const auto place, position_at(span.first));
  if (!place.has_value()) {
    return false;
  }
  if (is_segmented_ && span.count > limits_.step_items) {
    OSTRAKA_ASSIGN(const bool fits, append_segments(*place, span.count, results));
    if (!has_prefetched()) {
      state_.list_segments->forget_values();
    }
    return fits;
  }
  codec::ResultWriter out(results);
  ElementIterator items = list_.iter(*place, Direction::forward);
  for (; span.count > 0 && items.valid() && results.size() <= kResultBytesMax; items.next()) {
    out.bytes(items.value());
    --span.count;
  }
  OSTRAKA_TRY(items.status());
  if (span.count > 0 && results.size() <= kResultBytesMax) {
    return too_short();
  }
  return results.size() <= kResultBytesMax;
}

base::Result<bool> ListScan::append_segments(base::ByteView place, std::uint64_t count,
                                             std::string& results) {
  RowRange range = list_.row_range(Direction::forward);
  range.lower = list_.rows().append(place);
  SegmentCursor cursor = segments(std::move(range), {.values = true});
  std::vector<base::ByteView> pieces;
  std::size_t bytes = results.size();
  while (count > 0) {
    OSTRAKA_ASSIGN(const ListSegment* const segment, cursor.next());
    if (segment == nullptr) {
      return too_short();
    }
    const base::ByteView values = *segment->values;
    pieces.push_back(count < segment->size() ? first_values(values, count) : values);
    count -= std::min<std::uint64_t>(count, segment->size());
    bytes += pieces.back().size();
    if (bytes > kResultBytesMax) {
      return false;
    }
  }
  results.reserve(bytes);
  for (const base::ByteView piece : pieces) {
    results.append(piece);
  }
  return true;
}

base::Result<std::optional<std::vector<std::string>>> ListScan::values_without(Query query) {
  std::vector<std::string> values;
  std::size_t bytes = 0;
  const auto add = [&](ElementIterator items) {
    for (; items.valid() && bytes <= kResultBytesMax; items.next()) {
      if (query.wanted > 0 && items.value() == query.value) {
        --query.wanted;
      } else {
        bytes += values.emplace_back(items.value()).size();
      }
    }
    return items.status();
  };
  if (is_segmented_) {
    SegmentCursor cursor = segments(list_.row_range(query.direction), {.matches_of = query.value});
    std::vector<const ListSegment*> all;
    for (std::uint64_t passed = 0; passed < list_.size(); passed += all.back()->size()) {
      OSTRAKA_ASSIGN(const ListSegment* const segment, cursor.next());
      if (segment == nullptr) {
        return too_short();
      }
      all.push_back(segment);
    }
    for (const ListSegment* const segment : all) {
      const SegmentMatches* const matches = segment->matches_of(query.value);
      if (matches != nullptr &&
          segment->size() <= std::min<std::uint64_t>(matches->items.size(), query.wanted)) {
        query.wanted -= segment->size();
      } else {
        OSTRAKA_TRY(add(iter(*segment, query.direction)));
      }
    }
  } else {
    OSTRAKA_TRY(add(list_.iter(query.direction)));
  }
  if (bytes > kResultBytesMax) {
    return std::optional<std::vector<std::string>>();
  }
  if (query.direction == Direction::reverse) {
    std::ranges::reverse(values);
  }
  return values;
}

// Updating a segment for each of many removals would take longer than reading it again.
void ListScan::prepare_removal(std::uint64_t count) {
  if (is_segmented_ && count > limits_.step_items && !state_.is_dry_run()) {
    state_.list_segments->forget_list(list_.rows());
  }
}

}  // namespace ostraka::kv
