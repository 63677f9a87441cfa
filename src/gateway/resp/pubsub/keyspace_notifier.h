// What apply says of keys, on its way to the clients that want to know.
//
// Every node has a copy of the home shard, and tells its own clients what that applies: nothing is
// sent, and nothing can get lost on the way. Of other shards the leader tells all nodes.
// docs/design/0015-news-of-keys.md. Threads: the node's reactor.
#pragma once

#include "gateway/resp/pubsub/channels.h"
#include "gateway/resp/tracking/tracking.h"
#include "kv/key_watcher.h"
#include "model/ids.h"

#include <cstdint>
#include <functional>
#include <optional>

namespace ostraka::gateway::resp {

class KeyspaceNotifier final : public kv::KeyWatcher {
 public:
  struct Parts {
    Channels& channels;
    Tracking& tracking;
    // Whether this node leads a shard; not asked for the home shard.
    std::function<bool(model::ShardId)> leads;
    // The number that clients SELECT; none: it is not one of theirs.
    std::function<std::optional<std::uint32_t>(model::KeyspaceId)> database;
  };
  explicit KeyspaceNotifier(Parts parts) : parts_(std::move(parts)) {}

  // kv::KeyWatcher
  Subscription subscription(model::ShardId shard) override;
  void on_change(model::ShardId shard, const kv::KeyChange& change) override;
  void on_event(model::ShardId shard, const kv::KeyEvent& event) override;
  void on_all_changed(model::ShardId shard) override;

 private:
  Parts parts_;
};

}  // namespace ostraka::gateway::resp
