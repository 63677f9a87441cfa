#include "storage/kv/types/zset/sorted_set.h"

#include "codec/types/collection.h"
#include "codec/types/score.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace ostraka::kv {
namespace {

using codec::Operation;
using Direction = ElementIterator::Direction;

constexpr std::uint64_t kAll = std::numeric_limits<std::uint64_t>::max();
// Updating the ranks for one change costs about as much as recounting this many members. The ratio
// determines which levels exist and thus the state hash, so it is part of the format.
constexpr std::uint64_t kRebuildCostRatio = 128;
constexpr std::uint64_t kFewChanges = 16;

std::string order_key(base::ByteView name, double score) {
  std::string key = codec::score_bound(score);
  key.append(name);
  return key;
}

std::string behind(std::string key) {
  key.push_back('\0');
  return key;
}

}  // namespace

base::Result<std::optional<double>> SortedSet::score_of(base::ByteView name) {
  OSTRAKA_ASSIGN(const auto value, collection_.find(Part::members, name));
  if (!value.has_value()) {
    return std::optional<double>();
  }
  if (value->size() != codec::kScoreBytes) {
    return base::fail(base::ErrorCode::corruption, "score of a member");
  }
  return std::optional<double>(codec::decode_score(*value));
}

base::Status SortedSet::put(base::ByteView name, std::optional<double> old, double score) {
  OSTRAKA_TRY(invalidate_ranks());
  collection_.put_known(Part::members, name, codec::score_bound(score), !old.has_value());
  std::string key = order_key(name, score);
  if (old.has_value()) {
    std::string old_key = order_key(name, *old);
    OSTRAKA_TRY(collection_.remove(Part::order, old_key));
    if (!rebuilds_ranks_) {
      ranks_.removed(std::move(old_key));
    }
  }
  OSTRAKA_TRY(collection_.put(Part::order, key, {}));
  if (!rebuilds_ranks_) {
    ranks_.added(std::move(key));
  }
  return {};
}

base::Status SortedSet::remove(base::ByteView name, double score) {
  OSTRAKA_TRY(invalidate_ranks());
  collection_.remove_known(Part::members, name);
  std::string key = order_key(name, score);
  OSTRAKA_TRY(collection_.remove(Part::order, key));
  if (!rebuilds_ranks_) {
    ranks_.removed(std::move(key));
  }
  return {};
}

void SortedSet::begin_changes(std::uint64_t changes) {
  rebuilds_ranks_ = changes > kFewChanges && changes >= size() / kRebuildCostRatio;
}

base::Status SortedSet::invalidate_ranks() {
  if (!rebuilds_ranks_ || std::exchange(are_ranks_invalid_, true)) {
    return {};
  }
  std::vector<std::string> rows;
  ElementIterator iter(collection_, Part::counts);
  for (; iter.valid(); iter.next()) {
    rows.emplace_back(iter.key());
  }
  OSTRAKA_TRY(iter.status());
  for (const std::string& row : rows) {
    OSTRAKA_TRY(collection_.remove(Part::counts, row));
  }
  return {};
}

base::Status SortedSet::end_changes() {
  rebuilds_ranks_ = false;
  const bool counts_all = std::exchange(are_ranks_invalid_, false) && collection_.is_row_encoded();
  return counts_all ? ranks_.build_from(1) : ranks_.count_changes();
}

base::Result<std::uint64_t> SortedSet::rank_of(base::ByteView name, double score) const {
  return ranks_.rank_of(order_key(name, score));
}

KeyRange SortedSet::by_index(std::int64_t first, std::int64_t last) const {
  const auto size = static_cast<std::int64_t>(this->size());
  first = std::max<std::int64_t>(first < 0 ? first + size : first, 0);
  last = std::min(last < 0 ? last + size : last, size - 1);
  KeyRange key_range;
  key_range.count = first <= last ? static_cast<std::uint64_t>(last - first) + 1 : 0;
  return key_range;
}

// Redis guarantees nothing if the scores differ. But it finds the names if they ascend with the
// scores, and it finds all members between - and +. Applications rely on both.
base::Result<std::string> SortedSet::lower_bound_of_name(base::ByteView name) const {
  std::string place;
  for (std::uint64_t first = 0, end = size(); first < end;) {
    const std::uint64_t middle = first + (end - first) / 2;
    OSTRAKA_ASSIGN(const std::optional<std::string> key, ranks_.key_at(middle));
    if (!key.has_value() || key->size() < codec::kScoreBytes) {
      return base::fail(base::ErrorCode::corruption, "order of a sorted set");
    }
    if (base::ByteView(*key).substr(codec::kScoreBytes) < name) {
      first = middle + 1;
      place = behind(*key);
    } else {
      end = middle;
      place = *key;
    }
  }
  return place;
}

base::Result<KeyRange> SortedSet::between(const Operation& range) const {
  KeyRange key_range;
  codec::ListReader bounds(range.value);
  base::ByteView lower;
  base::ByteView upper;
  const bool has_upper = bounds.next(lower) && bounds.next(upper);
  key_range.lower = lower;
  key_range.upper = upper;
  if ((range.flags & codec::kSortedByName) != 0) {
    const ElementIterator first(collection_, Part::order);
    OSTRAKA_TRY(first.status());
    if (!first.valid() || first.key().size() < codec::kScoreBytes) {
      return base::fail(base::ErrorCode::corruption, "order of a sorted set");
    }
    const base::ByteView score = first.key().substr(0, codec::kScoreBytes);
    const std::string higher = codec::score_bound(codec::decode_score(score), true);
    const ElementIterator others(collection_, Part::order, Direction::forward, higher);
    OSTRAKA_TRY(others.status());
    if (others.valid()) {
      OSTRAKA_ASSIGN(key_range.lower, lower_bound_of_name(lower));
      OSTRAKA_ASSIGN(key_range.upper, has_upper ? lower_bound_of_name(upper) : std::string());
    } else {
      key_range.lower = std::string(score).append(lower);
      key_range.upper = has_upper ? std::string(score).append(upper) : higher;
    }
  }
  const bool is_empty = !key_range.upper.empty() && key_range.lower >= key_range.upper;
  key_range.count = is_empty ? 0 : kAll;
  return key_range;
}

// Uses ranks, so the cost does not depend on the number of skipped members.
base::Status SortedSet::skip_members(std::uint64_t members, KeyRange& key_range) const {
  if (members == 0 || key_range.count == 0) {
    return {};
  }
  std::uint64_t rank = 0;
  if (!key_range.reverse) {
    OSTRAKA_ASSIGN(rank, ranks_.rank_of(key_range.lower));
    rank += members;
  } else {
    rank = size();
    if (!key_range.upper.empty()) {
      OSTRAKA_ASSIGN(rank, ranks_.rank_of(key_range.upper));
    }
    if (rank <= members) {
      key_range.count = 0;
      return {};
    }
    rank -= members + 1;
  }
  OSTRAKA_ASSIGN(const std::optional<std::string> key, ranks_.key_at(rank));
  if (!key.has_value() || *key < key_range.lower ||
      (!key_range.upper.empty() && *key >= key_range.upper)) {
    key_range.count = 0;
  } else if (key_range.reverse) {
    key_range.upper = behind(*key);
  } else {
    key_range.lower = *key;
  }
  return {};
}

base::Result<KeyRange> SortedSet::find(const Operation& range) const {
  const bool has_bounds = (range.flags & (codec::kSortedByScore | codec::kSortedByName)) != 0;
  const bool reverse = (range.flags & codec::kSortedReverse) != 0;
  KeyRange key_range;
  std::uint64_t passed = 0;
  if (!has_bounds) {
    key_range = by_index(range.number, range.number2);
    const auto size = static_cast<std::int64_t>(this->size());
    const std::int64_t first = range.number < 0 ? range.number + size : range.number;
    passed = static_cast<std::uint64_t>(std::max<std::int64_t>(first, 0));
  } else {
    OSTRAKA_ASSIGN(key_range, between(range));
    if (range.number < 0) {
      key_range.count = 0;
    } else if (range.number2 >= 0) {
      key_range.count = std::min(key_range.count, static_cast<std::uint64_t>(range.number2));
    }
    passed = static_cast<std::uint64_t>(std::max<std::int64_t>(range.number, 0));
  }
  key_range.reverse = reverse;
  OSTRAKA_TRY(skip_members(passed, key_range));
  return key_range;
}

base::Result<std::uint64_t> SortedSet::count(const Operation& range) const {
  OSTRAKA_ASSIGN(const KeyRange key_range, between(range));
  if (key_range.count == 0) {
    return std::uint64_t{0};
  }
  OSTRAKA_ASSIGN(const std::uint64_t first, ranks_.rank_of(key_range.lower));
  std::uint64_t end = size();
  if (!key_range.upper.empty()) {
    OSTRAKA_ASSIGN(end, ranks_.rank_of(key_range.upper));
  }
  return end - first;
}

base::Status SortedSet::read(const KeyRange& key_range, std::size_t bytes_max,
                             std::vector<ScoredMember>& out) const {
  if (key_range.count == 0) {
    return {};
  }
  std::size_t bytes = 0;
  ElementIterator iter(collection_, Part::order,
                       key_range.reverse ? Direction::reverse : Direction::forward, key_range.lower,
                       key_range.upper);
  for (std::uint64_t i = 0; i < key_range.count && iter.valid() && bytes <= bytes_max; ++i) {
    const base::ByteView key = iter.key();
    if (key.size() < codec::kScoreBytes) {
      return base::fail(base::ErrorCode::corruption, "order of a sorted set");
    }
    out.push_back(
        {.name = std::string(key.substr(codec::kScoreBytes)), .score = codec::decode_score(key)});
    bytes += sizeof(ScoredMember) + key.size();
    iter.next();
  }
  return iter.status();
}

}  // namespace ostraka::kv
