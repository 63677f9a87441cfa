// What the leader of a shard does when the controller, or an operator, asks: one change of its
// group's membership, or of its own leadership.
//
// A step names the configuration that it was judged by and its controller's term, and is refused
// when either is not the newest: of two controllers that both believe in themselves one comes too
// late. What would leave the shard without a majority that answers, or give a vote to a copy that
// lags, is refused here, whatever the picture said. Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/log/entry.h"
#include "model/directory.h"
#include "store/store.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::cluster {

// Numbers are on the wire: never re-used.
enum class ShardStepKind : std::uint8_t {
  add_learner = 1,      // the only one of `nodes` begins a copy
  change_voters = 2,    // `nodes` vote from now on, by joint consensus; other voters leave
  remove_learner = 3,   // the only one of `nodes`
  transfer = 4,         // leadership, to the only one of `nodes`
  split = 5,            // `child` begins at `position`
  merge = 6,            // as `merge` says: cluster/agent/merge_steps.h
  confirm_replica = 7,  // the only one of `nodes` has applied the log up to `applied`
};

struct ShardStep {
  ShardStepKind kind = ShardStepKind::add_learner;
  model::ShardId shard;
  std::uint64_t configuration = 0;  // fingerprint_of() it; 0: whichever it is
  std::vector<model::ReplicaNode> nodes = {};
  model::ShardId child = {};
  std::string position = {};
  // Of the bounds that a split was judged by; 0: whichever.
  model::Epoch epoch = {};
  std::optional<codec::ShardMerge> merge = {};
  model::LogIndex applied = {};
  // In which its sender led the home shard; 0: the step is not a controller's.
  model::Term controller = {};
  friend bool operator==(const ShardStep&, const ShardStep&) = default;
};

// The highest that this node has heard of.
[[nodiscard]] model::Term meta_shard_term(store::Store& store);

[[nodiscard]] std::string encode(const ShardStep& step);
[[nodiscard]] base::Result<ShardStep> decode_shard_step(base::ByteView encoded);

// Those to whom the step gives a vote, and what each has to confirm before. To have the log is not
// enough: an old copy that is admitted again may meet a merge in it whose other shard it lacks. It
// needs a snapshot then, and as the only voter it would get none.
[[nodiscard]] std::vector<ShardStep> confirmations_for(store::Store& store, const ShardStep& step);

// All but `merge`. Errors: not_leader, stale_epoch (another configuration or controller), busy
// (the shard is being merged), those of the change.
void carry_out(store::Store& store, const ShardStep& step,
               std::move_only_function<void(base::Status)> on_done);

}  // namespace ostraka::cluster
