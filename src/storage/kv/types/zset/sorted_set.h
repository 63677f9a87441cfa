// A sorted set on top of Collection. Each member is stored twice: by name with its score, and in a
// score-ordered index with ranks.
//
// Errors, threads and commit(): as Collection. Scores (codec/types/score.h) are never NaN.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/command/operation.h"
#include "storage/kv/state/live_keys.h"
#include "storage/kv/types/collection/collection.h"
#include "storage/kv/types/collection/ranks.h"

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

// The range [lower, upper) of the score index, and how many members to read from its starting side.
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
  // Call both between begin_changes() and end_changes(), with the member's current score.
  [[nodiscard]] base::Status put(base::ByteView name, std::optional<double> old, double score);
  [[nodiscard]] base::Status remove(base::ByteView name, double score);
  // Enclose up to `changes` changes. The ranks are rebuilt once if that is cheaper than updating
  // them.
  void begin_changes(std::uint64_t changes);
  [[nodiscard]] base::Status end_changes();

  // The number of members before this member.
  [[nodiscard]] base::Result<std::uint64_t> rank_of(base::ByteView name, double score) const;
  // Resolves the range of an operation. Requires a non-empty set.
  [[nodiscard]] base::Result<KeyRange> find(const codec::Operation& range) const;
  // Counts the members in a range by score or by name.
  [[nodiscard]] base::Result<std::uint64_t> count(const codec::Operation& range) const;
  // Appends the members of the range until their size exceeds `bytes_max`.
  [[nodiscard]] base::Status read(const KeyRange& key_range, std::size_t bytes_max,
                                  std::vector<ScoredMember>& out) const;

 private:
  // Before each change.
  [[nodiscard]] base::Status invalidate_ranks();
  [[nodiscard]] KeyRange by_index(std::int64_t first, std::int64_t last) const;
  // Binary search for the first index key whose name is not less than `name`.
  [[nodiscard]] base::Result<std::string> lower_bound_of_name(base::ByteView name) const;
  // All members between the bounds.
  [[nodiscard]] base::Result<KeyRange> between(const codec::Operation& range) const;
  [[nodiscard]] base::Status skip_members(std::uint64_t members, KeyRange& key_range) const;

  Collection collection_;
  Ranks ranks_;
  // Set for a large change: end_changes() rebuilds the ranks.
  bool rebuilds_ranks_ = false;
  bool are_ranks_invalid_ = false;
};

}  // namespace ostraka::kv
