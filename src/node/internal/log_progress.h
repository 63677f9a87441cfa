// Asks the leader of a shard how far its replicas have the log on disk. Needs cluster version 4.
// Format: docs/formats/admin_frame.md.
//
// Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "store/store.h"

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::node {

struct NodeContext;

struct LogProgress {
  model::Term term;
  model::LogIndex last;                    // of the leader's log
  std::vector<model::LogIndex> followers;  // durable up to there
};

[[nodiscard]] std::string log_progress_request(model::ShardId shard);
// Errors: malformed, not_leader.
[[nodiscard]] base::Result<std::string> log_progress_reply(store::Store& store,
                                                           base::ByteView request);
// None: malformed.
[[nodiscard]] std::optional<LogProgress> decode_log_progress(base::ByteView reply);

// Clients that wait for the same shard share one request, and the number of requests is bounded:
// administrative commands use the same slots.
class LogProgressQueries {
 public:
  // None: the leader did not answer.
  using OnProgress = std::move_only_function<void(const std::optional<LogProgress>&)>;

  explicit LogProgressQueries(NodeContext& node) : node_(node) {}

  // The answer is to a request that was sent after this call. It may come from within the call.
  void ask(model::ShardId shard, OnProgress done);

 private:
  void send(model::ShardId shard, std::vector<OnProgress> askers);

  NodeContext& node_;
  // Shards with a request in flight, and who waits for the next one.
  std::map<model::ShardId, std::vector<OnProgress>> next_;
};

}  // namespace ostraka::node
