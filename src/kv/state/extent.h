// What a shard holds: whole keyspaces, as configured, or the interval of one keyspace's positions
// that its log has told it.
//
// A *position* is what stands behind the prefix of a stored key (codec/cluster/position.h). Where
// keyspaces are whole it is the user key, so that walks need to know one order only. Threads: none.
#pragma once

#include "base/bytes.h"
#include "codec/cluster/position.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "kv/state_machine.h"
#include "model/shard.h"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv {

class Extent {
 public:
  // `options` outlive it.
  explicit Extent(const StateMachineOptions& options);

  // None: of a shard that learns its bounds, nothing is here.
  void set_bounds(std::optional<model::ShardBounds> bounds) {
    bounds_ = std::move(bounds);
    by_slot_ = bounds_.has_value() && bounds_->partition == model::Partition::slots;
  }
  [[nodiscard]] const std::optional<model::ShardBounds>& bounds() const { return bounds_; }
  // A shard that is being merged, or was: it answers for no key; `absorbed`, and has none.
  void set_frozen(bool frozen, bool absorbed) {
    frozen_ = frozen;
    absorbed_ = absorbed;
  }
  [[nodiscard]] bool frozen() const { return frozen_; }
  // Keyspaces whose gates let no client in (gates.h): holds() says no to all that does not pass.
  void set_fenced(std::vector<model::KeyspaceId> fenced);
  [[nodiscard]] bool is_fenced(model::KeyspaceId keyspace) const;
  // The answer to a command of which holds() has refused an operation.
  [[nodiscard]] codec::Failure rejection_of(std::span<const codec::Operation> command) const;

  // Whether all that the operation looks at or changes is here.
  [[nodiscard]] bool holds(const codec::Operation& operation) const {
    const bool in_fast_path = operation.keyspace.value() - fast_path_first_ < fast_path_count_;
    return (in_fast_path && operation.keyspace2.is_none()) || holds_slow_path(operation);
  }
  // Whether any key of the keyspace may be here.
  [[nodiscard]] bool overlaps_keyspace(model::KeyspaceId keyspace) const;
  // Of a stored key.
  [[nodiscard]] bool holds(model::KeyspaceId keyspace, base::ByteView position) const;

  void append_position(std::string& out, base::ByteView key) const {
    if (by_slot_) {
      codec::append_position(out, model::Partition::slots, key);
    } else {
      out.append(key);
    }
  }
  [[nodiscard]] base::ByteView key_at(base::ByteView position) const {
    return by_slot_ && position.size() >= codec::kSlotBytes ? position.substr(codec::kSlotBytes)
                                                            : position;
  }

  // The part of [lower, upper) that is here; an empty upper is the end.
  [[nodiscard]] std::pair<base::ByteView, base::ByteView> clamp(base::ByteView lower,
                                                                base::ByteView upper) const;
  // Where a walk to `end` goes on that has seen all there is here: in the next shard, or nowhere,
  // which is empty.
  [[nodiscard]] base::ByteView behind(base::ByteView end) const;
  // The same downwards, for a walk to `begin`.
  [[nodiscard]] base::ByteView below(base::ByteView begin) const;

  // Stored keys of the family `data`: [first, second).
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> stored() const;
  // Rows of the elements of its collections (collection.h).
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> element_ranges() const;
  // Former rows (old_version_key.h). Of whole keyspaces they lie among the elements.
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> old_version_ranges() const;

 private:
  [[nodiscard]] bool holds_slow_path(const codec::Operation& operation) const;
  [[nodiscard]] bool is_blocked_by_fence(const codec::Operation& operation) const;
  [[nodiscard]] bool holds_unsharded(model::KeyspaceId keyspace) const;
  // Both require bounds.
  [[nodiscard]] bool holds_positions(const codec::Operation& operation) const;
  [[nodiscard]] bool holds_key(base::ByteView key) const;

  const StateMachineOptions& options_;
  std::optional<model::ShardBounds> bounds_;
  bool by_slot_ = false;
  bool frozen_ = false;
  bool absorbed_ = false;
  std::vector<model::KeyspaceId> fenced_;
  // Keyspaces that are whole and here: the answer for nearly every operation, by one comparison.
  std::uint32_t fast_path_first_ = 0;
  std::uint32_t fast_path_count_ = 0;
};

// Of a shard with these bounds.
[[nodiscard]] std::pair<std::string, std::string> stored_interval(const model::ShardBounds& bounds);
[[nodiscard]] std::pair<std::string, std::string> element_interval(
    const model::ShardBounds& bounds);

// What rows of elements have behind keyspace and generation, in front of the position.
inline constexpr char kElementRow = 'e';

}  // namespace ostraka::kv
