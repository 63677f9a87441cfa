// Waits until other replicas have applied a shard's log up to given indexes. The replication
// engines report only what a replica has stored, so the leader asks with confirm_replica steps.
//
// Threads: one reactor. Every wait ends.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/agent/shard_steps.h"
#include "port/executor.h"

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::cluster {

// A replica that needs longer to apply what the leader has applied is too far behind to lead.
inline constexpr base::Duration kApplyLagMax = base::Duration::seconds(2);

class ApplyConfirmations {
 public:
  using OnReply = std::move_only_function<void(base::Result<std::string>)>;
  using OnDone = std::move_only_function<void(base::Status)>;
  // Sends a confirm_replica step to the node that it names. Every request ends.
  using Send = std::move_only_function<void(const ShardStep&, OnReply)>;

  ApplyConfirmations(port::Executor& executor, Send send);

  // Repeats each step until it succeeds, for at most kApplyLagMax in total. Errors:
  // invalid_argument (a replica is still applying), and those of the request.
  void wait_for(std::vector<ShardStep> confirmations, OnDone on_done);
  void stop();

 private:
  struct Wait {
    std::vector<ShardStep> unconfirmed;
    base::Instant deadline;
    OnDone on_done;
  };

  void ask(Wait wait);
  void on_reply(Wait wait, const base::Result<std::string>& reply);

  port::Executor& executor_;
  Send send_;
  std::vector<Wait> delayed_;
  std::unique_ptr<port::Timer> retry_timer_;
  bool is_stopped_ = false;
};

}  // namespace ostraka::cluster
