// The keys that a shard owns: either configured unsharded keyspaces, or a range of one keyspace's
// positions that its log defines.
//
// A position is the part of a stored key after the prefix (codec/cluster/position.h). In an
// unsharded keyspace it equals the user key, so scans need only one order. Threads: none.
#pragma once

#include "base/bytes.h"
#include "codec/cluster/position.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/standby/steps.h"
#include "model/shard.h"
#include "storage/kv/state_machine.h"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv {

class Extent {
 public:
  // `options` outlives this object.
  explicit Extent(const StateMachineOptions& options);

  // With none, a shard that learns its bounds holds nothing.
  void set_bounds(std::optional<model::ShardBounds> bounds) {
    bounds_ = std::move(bounds);
    by_slot_ = bounds_.has_value() && bounds_->partition == model::Partition::slots;
    is_multi_leader_ = bounds_.has_value() && !bounds_->site.name.empty();
  }
  [[nodiscard]] const std::optional<model::ShardBounds>& bounds() const { return bounds_; }
  [[nodiscard]] bool is_multi_leader() const { return is_multi_leader_; }
  [[nodiscard]] bool has_redis_order() const {
    return bounds_.has_value() && bounds_->member_order == model::MemberOrder::redis;
  }
  // A shard frozen for a merge serves no keys. Once `absorbed`, it also owns none.
  void set_frozen(bool frozen, bool absorbed) {
    frozen_ = frozen;
    absorbed_ = absorbed;
  }
  [[nodiscard]] bool frozen() const { return frozen_; }
  // Keyspaces whose migration fences refuse clients (reshard/fences.h). holds() is false for their
  // operations, except those that bypass fences.
  void set_fenced(std::vector<model::KeyspaceId> fenced);
  [[nodiscard]] bool is_fenced(model::KeyspaceId keyspace) const;
  // holds() is also false for the operations that the standby fence refuses (standby/admission.h).
  void set_standby_mode(codec::StandbyMode mode);
  // The failure for a command with an operation that holds() has refused.
  [[nodiscard]] codec::Failure rejection_of(std::span<const codec::Operation> command) const;

  // Whether the shard holds everything that the operation reads or writes.
  [[nodiscard]] bool holds(const codec::Operation& operation) const {
    const bool in_fast_path = operation.keyspace.value() - fast_path_first_ < fast_path_count_;
    return (in_fast_path && operation.keyspace2.is_none()) || holds_slow_path(operation);
  }
  // Whether any key of the keyspace may be here.
  [[nodiscard]] bool overlaps_keyspace(model::KeyspaceId keyspace) const;
  // Whether the shard holds the key at this position.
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

  // The intersection of [lower, upper) with the shard; an empty upper means the end.
  [[nodiscard]] std::pair<base::ByteView, base::ByteView> clamp(base::ByteView lower,
                                                                base::ByteView upper) const;
  // Where a scan up to `end` resumes after this shard: in the next shard, or empty if it is done.
  [[nodiscard]] base::ByteView after(base::ByteView end) const;
  // The same for a reverse scan down to `begin`.
  [[nodiscard]] base::ByteView below(base::ByteView begin) const;

  // Stored keys of the family `data`: [first, second).
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> stored() const;
  // The ranges of the collections' element rows (types/collection/collection.h).
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> element_ranges() const;
  // The ranges of old versions (mvcc/version_key.h). For unsharded keyspaces, they lie within the
  // element ranges.
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> old_version_ranges() const;

 private:
  [[nodiscard]] bool holds_slow_path(const codec::Operation& operation) const;
  [[nodiscard]] bool has_keys_of(const codec::Operation& operation) const;
  void update_fast_path();
  [[nodiscard]] bool is_blocked_by_fence(const codec::Operation& operation) const;
  [[nodiscard]] bool holds_unsharded(model::KeyspaceId keyspace) const;
  // Both require bounds.
  [[nodiscard]] bool holds_positions(const codec::Operation& operation) const;
  [[nodiscard]] bool holds_key(base::ByteView key) const;

  const StateMachineOptions& options_;
  std::optional<model::ShardBounds> bounds_;
  bool by_slot_ = false;
  bool is_multi_leader_ = false;
  bool frozen_ = false;
  bool absorbed_ = false;
  codec::StandbyMode standby_mode_ = codec::StandbyMode::open;
  std::vector<model::KeyspaceId> fenced_;
  // The unsharded keyspaces held here, so that one comparison decides almost every operation.
  std::uint32_t fast_path_first_ = 0;
  std::uint32_t fast_path_count_ = 0;
};

// The stored key ranges of a shard with these bounds.
[[nodiscard]] std::pair<std::string, std::string> stored_interval(const model::ShardBounds& bounds);
[[nodiscard]] std::pair<std::string, std::string> element_interval(
    const model::ShardBounds& bounds);

// The byte between the generation and the position in an element row's key.
inline constexpr char kElementRow = 'e';

}  // namespace ostraka::kv
