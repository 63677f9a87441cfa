#include "storage/kv/state/extent.h"

#include "base/planted_bug.h"
#include "codec/txn/steps.h"
#include "codec/txn/transaction.h"
#include "codec/types/collection.h"
#include "storage/kv/mvcc/version_key.h"
#include "storage/kv/standby/admission.h"
#include "storage/versioned/key.h"
#include "storage/versioned/terminated.h"

#include <algorithm>

namespace ostraka::kv {
namespace {

using codec::OpCode;

// Appends the stored key range of all generations of [first, last], unless that range is empty.
void append_unsharded(model::KeyspaceId first, model::KeyspaceId last,
                      std::vector<std::pair<std::string, std::string>>& out) {
  if (first > last) {
    return;
  }
  auto& [lower, upper] = out.emplace_back();
  versioned::append_prefix(lower, {.keyspace = first});
  versioned::append_prefix_end(upper, {.keyspace = last, .generation = ~std::uint32_t{0}});
}

constexpr model::KeyspaceId kUnshardedLast{model::kPartitionedFirst.value() - 1};

// Shard-level operations and the steps that finish a transaction bypass fences. The meta shard
// decides other shards' transactions under the keyspace of database 0, even after that database has
// migrated.
bool bypasses_fences(const codec::Operation& operation) {
  const OpCode code = operation.code;
  if (code == OpCode::shard_lock) {
    return codec::UnlockShardStep::matches(operation);
  }
  return codec::has_no_key(code) || codec::is_shard_operation(code) ||
         code == OpCode::import_chunk || code == OpCode::resolve || code == OpCode::check_status ||
         code == OpCode::forget || code == OpCode::is_lock_granted ||
         (code == OpCode::commit && !model::is_partitioned(operation.keyspace));
}

}  // namespace

Extent::Extent(const StateMachineOptions& options) : options_(options) { update_fast_path(); }

void Extent::set_fenced(std::vector<model::KeyspaceId> fenced) {
  fenced_ = std::move(fenced);
  update_fast_path();
}

void Extent::set_standby_mode(codec::StandbyMode mode) {
  standby_mode_ = mode;
  update_fast_path();
}

void Extent::update_fast_path() {
  const model::KeyspaceId last = std::min(options_.keyspace_last, kUnshardedLast);
  const bool has_fast_path = !options_.learns_bounds && options_.keyspace_first <= last &&
                             fenced_.empty() && standby_mode_ == codec::StandbyMode::open;
  fast_path_first_ = options_.keyspace_first.value();
  fast_path_count_ = has_fast_path ? last.value() - fast_path_first_ + 1 : 0;
}

bool Extent::is_fenced(model::KeyspaceId keyspace) const {
  return std::ranges::find(fenced_, keyspace) != fenced_.end();
}

bool Extent::is_blocked_by_fence(const codec::Operation& operation) const {
  return (is_fenced(operation.keyspace) || is_fenced(operation.keyspace2)) &&
         !bypasses_fences(operation);
}

codec::Failure Extent::rejection_of(std::span<const codec::Operation> command) const {
  if (std::ranges::any_of(command,
                          [this](const auto& each) { return is_blocked_by_fence(each); })) {
    return codec::Failure::fence_closed;
  }
  // The shard that has the keys may have another standby fence, so wrong_shard takes precedence.
  // Retrying a write is useless, so read_only takes precedence over loading.
  std::optional<codec::Failure> refusal;
  for (const codec::Operation& each : command) {
    if (!codec::has_no_key(each.code) && !has_keys_of(each)) {
      return codec::Failure::wrong_shard;
    }
    if (const auto own = standby_refusal(standby_mode_, each);
        own.has_value() && refusal != codec::Failure::read_only) {
      refusal = own;
    }
  }
  return refusal.value_or(codec::Failure::wrong_shard);
}

bool Extent::holds_unsharded(model::KeyspaceId keyspace) const {
  return keyspace >= options_.keyspace_first && keyspace <= options_.keyspace_last &&
         !model::is_partitioned(keyspace);
}

bool Extent::overlaps_keyspace(model::KeyspaceId keyspace) const {
  return options_.learns_bounds ? bounds_.has_value() && !frozen_ && keyspace == bounds_->keyspace
                                : holds_unsharded(keyspace);
}

bool Extent::holds(model::KeyspaceId keyspace, base::ByteView position) const {
  return overlaps_keyspace(keyspace) && (!bounds_.has_value() || bounds_->holds(position));
}

bool Extent::holds_key(base::ByteView key) const {
  if (planted(base::PlantedBug::kv_lower_bound_only)) {
    std::string position;
    codec::append_position(position, bounds_->partition, key);
    return position >= bounds_->lower;
  }
  if (!by_slot_ || (bounds_->lower.empty() && bounds_->upper.empty())) {
    return bounds_->holds(key);
  }
  // The slot alone decides unless a bound lies inside a slot. This saves a copy of the key.
  if (std::max(bounds_->lower.size(), bounds_->upper.size()) <= codec::kSlotBytes) {
    return bounds_->holds(codec::slot_begin(codec::slot_of(key)));
  }
  std::string position;
  append_position(position, key);
  return bounds_->holds(position);
}

bool Extent::holds_slow_path(const codec::Operation& operation) const {
  if (codec::has_no_key(operation.code) || operation.code == OpCode::script_done) {
    return true;  // has no keyspace, or its commands are checked individually
  }
  return (fenced_.empty() || !is_blocked_by_fence(operation)) &&
         (standby_mode_ == codec::StandbyMode::open ||
          !standby_refusal(standby_mode_, operation).has_value()) &&
         has_keys_of(operation);
}

bool Extent::has_keys_of(const codec::Operation& operation) const {
  return overlaps_keyspace(operation.keyspace) &&
         (operation.keyspace2.is_none() || overlaps_keyspace(operation.keyspace2)) &&
         (!bounds_.has_value() || holds_positions(operation));
}

bool Extent::holds_positions(const codec::Operation& operation) const {
  if (operation.code == OpCode::random_key || operation.code == OpCode::flush_keyspace) {
    return true;  // applies to the shard's own keys
  }
  if (operation.code == OpCode::scan || operation.code == OpCode::count ||
      codec::is_shard_operation(operation.code)) {
    return bounds_->holds(operation.key);
  }
  if (operation.code == OpCode::scan_reverse) {  // begins below key2
    const std::string& upper = bounds_->upper;
    return operation.key2.empty()
               ? upper.empty()
               : operation.key2 > bounds_->lower && (upper.empty() || operation.key2 <= upper);
  }
  return codec::visit_keys(
      operation, [this](model::KeyspaceId, base::ByteView key) { return holds_key(key); });
}

std::pair<base::ByteView, base::ByteView> Extent::clamp(base::ByteView lower,
                                                        base::ByteView upper) const {
  if (!bounds_.has_value()) {
    return {lower, upper};
  }
  const base::ByteView last = bounds_->upper;
  const bool ends_here = last.empty() || (!upper.empty() && upper < last);
  return {std::max(lower, base::ByteView(bounds_->lower)), ends_here ? upper : last};
}

base::ByteView Extent::after(base::ByteView end) const {
  if (!bounds_.has_value() || planted(base::PlantedBug::kv_walk_ends_with_shard)) {
    return {};
  }
  const base::ByteView upper = bounds_->upper;
  return end.empty() || upper < end ? upper : base::ByteView();
}

base::ByteView Extent::below(base::ByteView begin) const {
  if (!bounds_.has_value() || planted(base::PlantedBug::kv_walk_ends_with_shard)) {
    return {};
  }
  const base::ByteView lower = bounds_->lower;
  return begin < lower ? lower : base::ByteView();
}

std::vector<std::pair<std::string, std::string>> Extent::stored() const {
  std::vector<std::pair<std::string, std::string>> intervals;
  if (absorbed_) {
    return intervals;
  }
  if (bounds_.has_value()) {
    intervals.push_back(stored_interval(*bounds_));
  } else if (!options_.learns_bounds) {
    append_unsharded(options_.keyspace_first, std::min(options_.keyspace_last, kUnshardedLast),
                     intervals);
    append_unsharded(std::max(options_.keyspace_first, model::kPartitionedEnd),
                     options_.keyspace_last, intervals);
  }
  return intervals;
}

std::vector<std::pair<std::string, std::string>> Extent::element_ranges() const {
  std::vector<std::pair<std::string, std::string>> intervals = stored();
  if (bounds_.has_value() && !intervals.empty()) {
    return {element_interval(*bounds_)};
  }
  return intervals;  // unsharded keyspaces, regardless of row kind
}

std::vector<std::pair<std::string, std::string>> Extent::old_version_ranges() const {
  if (bounds_.has_value() && !absorbed_) {
    return {old_version_interval(OldVersionKind::record, *bounds_),
            old_version_interval(OldVersionKind::element, *bounds_)};
  }
  return stored();
}

std::pair<std::string, std::string> stored_interval(const model::ShardBounds& bounds) {
  std::pair<std::string, std::string> interval;
  const versioned::KeyPrefix prefix{.keyspace = bounds.keyspace};
  versioned::append_key(interval.first, prefix, bounds.lower);
  if (bounds.upper.empty()) {
    versioned::append_prefix_end(interval.second, prefix);
  } else {
    versioned::append_key(interval.second, prefix, bounds.upper);
  }
  return interval;
}

// Terminated positions sort like positions. Without its terminator, an encoded position is a lower
// bound for itself and all greater positions.
std::pair<std::string, std::string> element_interval(const model::ShardBounds& bounds) {
  std::string prefix;
  versioned::append_prefix(prefix, {.keyspace = bounds.keyspace});
  const auto bound = [&prefix](base::ByteView position) {
    constexpr std::size_t kTerminatorBytes = 2;
    std::string row = prefix + kElementRow;
    versioned::append_terminated(row, position);
    row.resize(row.size() - kTerminatorBytes);
    return row;
  };
  return {bound(bounds.lower),
          bounds.upper.empty() ? prefix + static_cast<char>(kElementRow + 1) : bound(bounds.upper)};
}

}  // namespace ostraka::kv
