// The steps that a shard's leader executes for the controller or an operator: one membership
// change, leadership transfer or split.
//
// A step carries the configuration that it was planned for and its controller's term, and is
// rejected if either is out of date. This fences a deposed controller. The leader also rejects a
// step that would leave no reachable majority or promote a lagging replica, whatever the
// controller's view of the cluster was.
// Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/log/entry.h"
#include "model/directory.h"
#include "replication/replica_store/store.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::cluster {

// The numbers are part of the wire format and are never reused.
enum class ShardStepKind : std::uint8_t {
  add_learner = 1,      // `nodes[0]` becomes a learner
  change_voters = 2,    // `nodes` become the voters, by joint consensus; other voters leave
  remove_learner = 3,   // removes `nodes[0]`
  transfer = 4,         // transfers leadership to `nodes[0]`
  split = 5,            // `child` begins at `position`
  merge = 6,            // the step in `merge`; see merge_steps.h
  confirm_replica = 7,  // checks that `nodes[0]` has applied the log up to `applied`
  // These two need cluster version 6.
  add_log_only_learner = 8,  // as add_learner
  set_log_only = 9,          // `nodes` are the log-only members from now on
};

struct ShardStep {
  ShardStepKind kind = ShardStepKind::add_learner;
  model::ShardId shard;
  std::uint64_t configuration = 0;  // the expected fingerprint_of(); 0: any
  std::vector<model::ReplicaNode> nodes = {};
  model::ShardId child = {};
  std::string position = {};
  // The epoch of the bounds that a split was planned for; 0: any.
  model::Epoch epoch = {};
  std::optional<codec::ShardMerge> merge = {};
  model::LogIndex applied = {};
  // The term in which the sender led the meta shard; 0: the step is not from a controller.
  model::Term controller = {};
  friend bool operator==(const ShardStep&, const ShardStep&) = default;
};

// The highest meta shard term that this node has seen.
[[nodiscard]] model::Term meta_shard_term(store::Store& store);

[[nodiscard]] std::string encode(const ShardStep& step);
[[nodiscard]] base::Result<ShardStep> decode_shard_step(base::ByteView encoded);

// The confirm_replica steps that must succeed before `step`. Having stored the log is not enough:
// - A replica that takes over the leadership serves nothing until it has applied the log, which
//   can take minutes after a large snapshot.
// - A readmitted old replica may reach a merge entry whose other shard it lacks. It then needs a
//   snapshot, which it could never get as the only voter.
[[nodiscard]] std::vector<ShardStep> confirmations_for(store::Store& store, const ShardStep& step);

// The set_log_only step that must precede `step`, if any. Only a full replica can lead. Log-only
// replicas that are a majority replay their log on a checkpoint, which must not cross a split.
[[nodiscard]] std::optional<ShardStep> promotion_for(store::Store& store, const ShardStep& step);
// Errors: busy, if a split or merge has to wait for replicas to get their data.
[[nodiscard]] base::Status check_bounds_may_change(model::ShardId shard,
                                                   const replica::Replica& leader);

// Executes any step except `merge`. Errors: not_leader, stale_epoch (the configuration or the
// controller has changed), busy (the shard is being merged), and the errors of the change itself.
void carry_out(store::Store& store, const ShardStep& step,
               std::move_only_function<void(base::Status)> on_done);

}  // namespace ostraka::cluster
