// The parts of a shard's replicated state, and the operations that must cover all of them.
//
// Load, split, unsafe recovery, merge, snapshot, state hash and checksum each loop over
// shard_parts() and name no part themselves. Every method is pure virtual, so a new part does not
// compile until it has an answer for each operation, even if the answer is "nothing".
//
// To add a part: keep its data in ShardState, implement ShardPart in shard_part.cc, and append it
// to the list there. If the part defers its writes, also emit them in ShardState::emit_pending().
// Implementations hold no data. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/log/entry.h"
#include "model/ids.h"
#include "model/membership.h"
#include "model/shard.h"
#include "port/engine.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::kv {

class Sessions;
class ShardState;
class StateHasher;

// A shard that starts with keys that are already in the engine: the child of a split, or the
// successor in an unsafe recovery.
struct NewShard {
  model::ShardId id;
  model::ShardBounds bounds;
  std::shared_ptr<const model::Configuration> members;  // may be null
  // The new shard's log continues after this index, so that key versions keep rising.
  model::LogIndex index;
};

// Half-open intervals of stored keys.
using KeyIntervals = std::vector<std::pair<std::string, std::string>>;

// Where a shard's user data lies. Needs no loaded state: a snapshot's receiver has only the bounds.
struct SnapshotScope {
  model::ShardId shard;
  KeyIntervals keys = {};
  KeyIntervals elements = {};
  KeyIntervals old_versions = {};                     // empty if they lie within `elements`
  std::optional<port::FamilyRange> change_rows = {};  // none if they lie within `elements`
};

// What the incremental checksum (storage/kv/checksum.h) covers.
struct ChecksumPlan {
  std::string fixed_metadata;  // taken from memory when the scan starts
  std::vector<port::FamilyRange> metadata;
  std::vector<port::FamilyRange> sessions;
  std::vector<port::FamilyRange> keys;
  std::vector<port::FamilyRange> old_versions;
  std::vector<port::FamilyRange> change_rows;
};

class ShardPart {
 public:
  ShardPart(const ShardPart&) = delete;
  ShardPart& operator=(const ShardPart&) = delete;

  [[nodiscard]] virtual std::string_view name() const = 0;

  // Replaces the part's memory with what the engine holds. `sessions` is null in a read-only view.
  // Errors: io_error, corruption, format_unknown.
  [[nodiscard]] virtual base::Status load(ShardState& state, Sessions* sessions) const = 0;
  // Puts the child's share into the batch, and drops what the parent no longer owns.
  virtual void split(ShardState& state, const NewShard& child) const = 0;
  // Unsafe recovery: puts what the successor inherits into the batch. This replica may lack
  // acknowledged writes.
  virtual void recover(ShardState& state, const NewShard& successor) const = 0;
  // Takes over the share of the frozen right neighbour, which lies in the same engine, for the
  // entry at `index`. Errors: as load().
  [[nodiscard]] virtual base::Status merge(ShardState& state, const codec::ShardMerge& right,
                                           model::LogIndex index) const = 0;
  // Appends the engine ranges that a snapshot transfers and that deleting a replica removes.
  virtual void snapshot(const SnapshotScope& scope,
                        std::vector<port::FamilyRange>& ranges) const = 0;
  // Adds the part's logical content to the state hash. A new part must add nothing while it is
  // unused, or the hash would differ from that of older releases. Errors: io_error, corruption.
  [[nodiscard]] virtual base::Status hash(ShardState& state, Sessions& sessions,
                                          StateHasher& hasher) const = 0;
  // As hash(), for the checksum that is computed in steps from an engine snapshot.
  virtual void checksum(const ShardState& state, ChecksumPlan& plan) const = 0;

 protected:
  constexpr ShardPart() = default;
  ~ShardPart() = default;
};

// Each operation visits all parts, in an order of its own. The checksum uses the order of `hash`.
enum class PartOrder : std::uint8_t { load, split, recover, merge, snapshot, hash };

[[nodiscard]] std::span<const ShardPart* const> shard_parts(PartOrder order);

// The ranges of all parts.
[[nodiscard]] std::vector<port::FamilyRange> snapshot_ranges(const SnapshotScope& scope);

}  // namespace ostraka::kv
