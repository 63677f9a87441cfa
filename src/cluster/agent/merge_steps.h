// What the leaders of two neighbouring shards do when they are merged. docs/design/0009-shards.md
// says why in this order.
//
//  freeze    the right one: answers with the order to absorb it, when every copy of it has its log
//            up to there;
//  absorb    the left one: takes the keys, if both are as they were judged;
//  renounce  whoever holds the keys in front of the right one now: says whether the right one was
//            absorbed or never will be, and sees to it that one of the two holds.
//
// Each of them can be asked again. Threads: one reactor. Every request ends, within kLimit.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/agent/shard_steps.h"
#include "port/executor.h"
#include "store/store.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::cluster {

// The answers to `renounce`.
inline constexpr const char* kAbsorbed = "absorbed";
inline constexpr const char* kRenounced = "renounced";

class MergeSteps {
 public:
  using OnReply = std::move_only_function<void(base::Result<std::string>)>;

  MergeSteps(port::Executor& executor, store::Store& store);

  // Of ShardStepKind::merge. Errors: not_leader; unsupported (the cluster's version); busy (a copy
  // lags, or the members are being changed); stale_epoch (it is not as it was judged: nothing was
  // done and nothing will be); deadline_exceeded.
  void carry_out(const ShardStep& step, OnReply on_reply);
  void stop();

 private:
  using Answer = std::optional<base::Result<std::string>>;  // none: not yet
  struct Waiting {
    ShardStep step;
    base::Instant deadline;
    bool proposed = false;
    // What was proposed for it lies in the log up to here, or never will.
    model::LogIndex decided_at;
    OnReply on_reply;
  };

  void tick();
  [[nodiscard]] Answer advance(Waiting& waiting);
  [[nodiscard]] Answer freeze(Waiting& waiting, replica::Replica& replica);
  [[nodiscard]] Answer absorb(Waiting& waiting, replica::Replica& replica);
  [[nodiscard]] Answer renounce(Waiting& waiting, replica::Replica& replica);
  // False: not yet. Asks for the entry once; a leader that loses its place ends the request.
  [[nodiscard]] static base::Result<bool> is_decided(Waiting& waiting, replica::Replica& replica,
                                                     const codec::ShardMerge& entry);

  port::Executor& executor_;
  store::Store& store_;
  std::vector<Waiting> waiting_;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::cluster
