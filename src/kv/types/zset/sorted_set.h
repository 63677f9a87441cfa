// A sorted set: members with their scores by name, and once more in the order of scores, which has
// ranks.
//
// Errors, threads and what ends a change: as Collection. Scores: codec/types/score.h; none is a
// NaN.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/command/operation.h"
#include "kv/state/live_keys.h"
#include "kv/types/collection/collection.h"
#include "kv/types/collection/ranks.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {

struct ScoredMember {
  std::string name;
  double score = 0;
};

// A part of the order, [lower, upper), and how many of it from the side where it is read.
struct KeyRange {
  std::string lower;
  std::string upper;  // empty: the end
  std::uint64_t count = 0;
  bool reverse = false;
};

class SortedSet {
 public:
  explicit SortedSet(LiveKeys& keys)
      : collection_(keys, codec::DataType::sorted_set), ranks_(collection_, Part::order) {}

  [[nodiscard]] Collection& collection() { return collection_; }
  [[nodiscard]] std::uint64_t size() const { return collection_.size(); }

  [[nodiscard]] base::Result<std::optional<double>> score_of(base::ByteView name);
  // Both between begin_changes() and end_changes(), with the score that the member has.
  [[nodiscard]] base::Status put(base::ByteView name, std::optional<double> old, double score);
  [[nodiscard]] base::Status remove(base::ByteView name, double score);
  // Around up to so many changes: counts all members once, where that is less than keeping count.
  void begin_changes(std::uint64_t changes);
  [[nodiscard]] base::Status end_changes();

  // How many are in front of a member.
  [[nodiscard]] base::Result<std::uint64_t> rank_of(base::ByteView name, double score) const;
  // What an operation with a range is about. Requires that there are members.
  [[nodiscard]] base::Result<KeyRange> find(const codec::Operation& range) const;
  // How many members lie between the bounds of a range that is not by index.
  [[nodiscard]] base::Result<std::uint64_t> count(const codec::Operation& range) const;
  // Appends members of the stretch until they have more than `bytes_max`.
  [[nodiscard]] base::Status read(const KeyRange& key_range, std::size_t bytes_max,
                                  std::vector<ScoredMember>& out) const;

 private:
  // Before each change.
  [[nodiscard]] base::Status invalidate_ranks();
  [[nodiscard]] KeyRange by_index(std::int64_t first, std::int64_t last) const;
  // Where in the order the names that are not below this one begin, by bisection.
  [[nodiscard]] base::Result<std::string> lower_bound_of_name(base::ByteView name) const;
  // All between the bounds.
  [[nodiscard]] base::Result<KeyRange> between(const codec::Operation& range) const;
  [[nodiscard]] base::Status skip_members(std::uint64_t members, KeyRange& key_range) const;

  Collection collection_;
  Ranks ranks_;
  // Of large changes: ranks are made anew when they are done.
  bool rebuilds_ranks_ = false;
  bool are_ranks_invalid_ = false;
};

}  // namespace ostraka::kv
