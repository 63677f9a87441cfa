// Waits until all shards of a database have a setting, for the reply to an administrative request.
// It asks one shard at a time, each until that shard has the setting.
//
// Threads: one reactor. Destruction runs no callbacks.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "codec/command/operation.h"
#include "model/ids.h"
#include "port/executor.h"
#include "routing/router/callback_client.h"
#include "routing/router/router.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::admin {

class ShardPoller {
 public:
  struct Poll {
    std::uint32_t database = 0;
    model::KeyspaceId keyspace = {};  // none: the keyspace that serves the database
    base::Instant deadline;
    codec::OpCode status_code = {};  // the read that returns a shard's status
    // Returns the shard's upper bound if this status shows the setting.
    std::function<std::optional<std::string>(base::ByteView)> check;
    // Called once, with false at the deadline. Only the write of set_and_poll() can fail.
    std::function<void(const base::Result<bool>&)> done;
    std::string position = {};  // of the next shard to ask
  };

  ShardPoller(port::Executor& executor, router::Router& router);

  void poll(Poll request);
  // For a setting that the meta shard stores itself: first executes `write`, whose result is a
  // status.
  void set_and_poll(const codec::Operation& write, Poll request);

 private:
  using Shared = std::shared_ptr<Poll>;

  void ask(const Shared& request);
  void on_status(const Shared& request, const base::Result<std::string>& results);

  port::Executor& executor_;
  router::Router& router_;
  router::CallbackClient caller_;
  std::vector<Shared> pausing_;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::admin
