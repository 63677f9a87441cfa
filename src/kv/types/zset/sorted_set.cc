#include "kv/types/zset/sorted_set.h"

#include "codec/types/collection.h"
#include "codec/types/score.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace ostraka::kv {
namespace {

using codec::Operation;
using Direction = ElementWalk::Direction;

constexpr std::uint64_t kAll = std::numeric_limits<std::uint64_t>::max();
// To keep count of one change costs about what counting so many members costs. Which levels there
// are depends on it, and so does the state's hash: part of the format.
constexpr std::uint64_t kCountedForOne = 128;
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
  OSTRAKA_TRY(forget_counts());
  collection_.put_known(Part::members, name, codec::score_bound(score), !old.has_value());
  std::string key = order_key(name, score);
  if (old.has_value()) {
    std::string old_key = order_key(name, *old);
    OSTRAKA_TRY(collection_.remove(Part::order, old_key));
    if (!counts_later_) {
      ranks_.removed(std::move(old_key));
    }
  }
  OSTRAKA_TRY(collection_.put(Part::order, key, {}));
  if (!counts_later_) {
    ranks_.added(std::move(key));
  }
  return {};
}

base::Status SortedSet::remove(base::ByteView name, double score) {
  OSTRAKA_TRY(forget_counts());
  collection_.remove_known(Part::members, name);
  std::string key = order_key(name, score);
  OSTRAKA_TRY(collection_.remove(Part::order, key));
  if (!counts_later_) {
    ranks_.removed(std::move(key));
  }
  return {};
}

void SortedSet::begin_changes(std::uint64_t changes) {
  counts_later_ = changes > kFewChanges && changes >= size() / kCountedForOne;
}

base::Status SortedSet::forget_counts() {
  if (!counts_later_ || std::exchange(has_forgotten_, true)) {
    return {};
  }
  std::vector<std::string> rows;
  ElementWalk walk(collection_, Part::counts);
  for (; walk.valid(); walk.next()) {
    rows.emplace_back(walk.key());
  }
  OSTRAKA_TRY(walk.status());
  for (const std::string& row : rows) {
    OSTRAKA_TRY(collection_.remove(Part::counts, row));
  }
  return {};
}

base::Status SortedSet::end_changes() {
  counts_later_ = false;
  const bool counts_all = std::exchange(has_forgotten_, false) && collection_.is_spread();
  return counts_all ? ranks_.build_from(1) : ranks_.count_changes();
}

base::Result<std::uint64_t> SortedSet::rank_of(base::ByteView name, double score) const {
  return ranks_.rank_of(order_key(name, score));
}

Stretch SortedSet::by_index(std::int64_t first, std::int64_t last) const {
  const auto size = static_cast<std::int64_t>(this->size());
  first = std::max<std::int64_t>(first < 0 ? first + size : first, 0);
  last = std::min(last < 0 ? last + size : last, size - 1);
  Stretch stretch;
  stretch.count = first <= last ? static_cast<std::uint64_t>(last - first) + 1 : 0;
  return stretch;
}

// Redis promises nothing when scores differ, but finds the names if they rise with them, and all
// members between - and +. Programs rely on both.
base::Result<std::string> SortedSet::place_of_name(base::ByteView name) const {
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

base::Result<Stretch> SortedSet::between(const Operation& range) const {
  Stretch stretch;
  codec::ListReader bounds(range.value);
  base::ByteView lower;
  base::ByteView upper;
  const bool has_upper = bounds.next(lower) && bounds.next(upper);
  stretch.lower = lower;
  stretch.upper = upper;
  if ((range.flags & codec::kSortedByName) != 0) {
    const ElementWalk first(collection_, Part::order);
    OSTRAKA_TRY(first.status());
    if (!first.valid() || first.key().size() < codec::kScoreBytes) {
      return base::fail(base::ErrorCode::corruption, "order of a sorted set");
    }
    const base::ByteView score = first.key().substr(0, codec::kScoreBytes);
    const std::string higher = codec::score_bound(codec::decode_score(score), true);
    const ElementWalk others(collection_, Part::order, Direction::forward, higher);
    OSTRAKA_TRY(others.status());
    if (others.valid()) {
      OSTRAKA_ASSIGN(stretch.lower, place_of_name(lower));
      OSTRAKA_ASSIGN(stretch.upper, has_upper ? place_of_name(upper) : std::string());
    } else {
      stretch.lower = std::string(score).append(lower);
      stretch.upper = has_upper ? std::string(score).append(upper) : higher;
    }
  }
  const bool is_empty = !stretch.upper.empty() && stretch.lower >= stretch.upper;
  stretch.count = is_empty ? 0 : kAll;
  return stretch;
}

// By ranks, so the time does not depend on how many there are.
base::Status SortedSet::pass_over(std::uint64_t members, Stretch& stretch) const {
  if (members == 0 || stretch.count == 0) {
    return {};
  }
  std::uint64_t rank = 0;
  if (!stretch.reverse) {
    OSTRAKA_ASSIGN(rank, ranks_.rank_of(stretch.lower));
    rank += members;
  } else {
    rank = size();
    if (!stretch.upper.empty()) {
      OSTRAKA_ASSIGN(rank, ranks_.rank_of(stretch.upper));
    }
    if (rank <= members) {
      stretch.count = 0;
      return {};
    }
    rank -= members + 1;
  }
  OSTRAKA_ASSIGN(const std::optional<std::string> key, ranks_.key_at(rank));
  if (!key.has_value() || *key < stretch.lower ||
      (!stretch.upper.empty() && *key >= stretch.upper)) {
    stretch.count = 0;
  } else if (stretch.reverse) {
    stretch.upper = behind(*key);
  } else {
    stretch.lower = *key;
  }
  return {};
}

base::Result<Stretch> SortedSet::find(const Operation& range) const {
  const bool has_bounds = (range.flags & (codec::kSortedByScore | codec::kSortedByName)) != 0;
  const bool reverse = (range.flags & codec::kSortedReverse) != 0;
  Stretch stretch;
  std::uint64_t passed = 0;
  if (!has_bounds) {
    stretch = by_index(range.number, range.number2);
    const auto size = static_cast<std::int64_t>(this->size());
    const std::int64_t first = range.number < 0 ? range.number + size : range.number;
    passed = static_cast<std::uint64_t>(std::max<std::int64_t>(first, 0));
  } else {
    OSTRAKA_ASSIGN(stretch, between(range));
    if (range.number < 0) {
      stretch.count = 0;
    } else if (range.number2 >= 0) {
      stretch.count = std::min(stretch.count, static_cast<std::uint64_t>(range.number2));
    }
    passed = static_cast<std::uint64_t>(std::max<std::int64_t>(range.number, 0));
  }
  stretch.reverse = reverse;
  OSTRAKA_TRY(pass_over(passed, stretch));
  return stretch;
}

base::Result<std::uint64_t> SortedSet::count(const Operation& range) const {
  OSTRAKA_ASSIGN(const Stretch stretch, between(range));
  if (stretch.count == 0) {
    return std::uint64_t{0};
  }
  OSTRAKA_ASSIGN(const std::uint64_t first, ranks_.rank_of(stretch.lower));
  std::uint64_t end = size();
  if (!stretch.upper.empty()) {
    OSTRAKA_ASSIGN(end, ranks_.rank_of(stretch.upper));
  }
  return end - first;
}

base::Status SortedSet::read(const Stretch& stretch, std::size_t bytes_max,
                             std::vector<Scored>& out) const {
  if (stretch.count == 0) {
    return {};
  }
  std::size_t bytes = 0;
  ElementWalk walk(collection_, Part::order,
                   stretch.reverse ? Direction::reverse : Direction::forward, stretch.lower,
                   stretch.upper);
  for (std::uint64_t i = 0; i < stretch.count && walk.valid() && bytes <= bytes_max; ++i) {
    const base::ByteView key = walk.key();
    if (key.size() < codec::kScoreBytes) {
      return base::fail(base::ErrorCode::corruption, "order of a sorted set");
    }
    out.push_back(
        {.name = std::string(key.substr(codec::kScoreBytes)), .score = codec::decode_score(key)});
    bytes += sizeof(Scored) + key.size();
    walk.next();
  }
  return walk.status();
}

}  // namespace ostraka::kv
