// The steps that the leaders of two adjacent shards execute in a merge. The protocol is described
// in controller/merge_controller.h and docs/design/0009.
//
// - freeze (right shard): stops serving. Once every replica has the freeze entry, replies with the
//   absorb step for the left shard.
// - absorb (left shard): takes over the keys, if neither shard has changed since the merge was
//   planned.
// - renounce (the current left neighbour): replies that the right shard was absorbed, or guarantees
//   that it never will be.
//
// Every step is idempotent.
// Threads: one reactor. Every request ends within kLimit.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/agent/shard_steps.h"
#include "port/executor.h"
#include "replication/replica_store/store.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::cluster {

// The replies to `renounce`.
inline constexpr const char* kAbsorbed = "absorbed";
inline constexpr const char* kRenounced = "renounced";

class MergeSteps {
 public:
  using OnReply = std::move_only_function<void(base::Result<std::string>)>;

  MergeSteps(port::Executor& executor, store::Store& store);

  // Executes a ShardStepKind::merge step. Errors: not_leader; unsupported (cluster version); busy
  // (a replica lags, or the membership is changing); stale_epoch (the shard has changed since the
  // step was planned, and the step will never take effect); deadline_exceeded.
  void carry_out(const ShardStep& step, OnReply on_reply);
  void stop();

 private:
  using Answer = std::optional<base::Result<std::string>>;  // none: still pending
  struct Waiting {
    ShardStep step;
    base::Instant deadline;
    bool proposed = false;
    // The proposed entry is at or before this index, or will never be in the log.
    model::LogIndex decided_at;
    OnReply on_reply;
  };

  void tick();
  [[nodiscard]] Answer advance(Waiting& waiting);
  [[nodiscard]] Answer freeze(Waiting& waiting, replica::Replica& replica);
  [[nodiscard]] Answer absorb(Waiting& waiting, replica::Replica& replica);
  [[nodiscard]] Answer renounce(Waiting& waiting, replica::Replica& replica);
  // Proposes the entry once, and returns true when its outcome is known. Loss of leadership ends
  // the request.
  [[nodiscard]] static base::Result<bool> is_decided(Waiting& waiting, replica::Replica& replica,
                                                     const codec::ShardMerge& entry);

  port::Executor& executor_;
  store::Store& store_;
  std::vector<Waiting> waiting_;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::cluster
