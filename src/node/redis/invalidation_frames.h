// Carries client-side caching invalidations (CLIENT TRACKING) between nodes. A shard's leader sends
// the keys that are written to every subscribed node.
//
// A node subscribes at every peer twice a second. Invalidations arrive in a numbered series. A new
// series, or silence, means that some may be missing, and the subscriber then invalidates all
// cached keys. A leader starts a new series when it gains or loses leadership, when a shard's
// bounds change, and when a send fails. So a lost message never leaves a stale cache entry. Format:
// docs/formats/copies.md.
// Threads: one reactor.
#pragma once

#include "gateway/resp/tracking/tracking.h"
#include "model/cluster_version.h"
#include "model/directory.h"
#include "model/ids.h"
#include "node/redis/end_of_turn_task.h"
#include "port/executor.h"
#include "replication/peer/transport.h"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ostraka::node {

class InvalidationFrames final : public gateway::resp::InvalidationPeers {
 public:
  // `seed` makes the series numbers differ from those of earlier starts.
  InvalidationFrames(port::Executor& executor, peer::Transport& transport,
                     gateway::resp::Tracking& tracking,
                     std::function<model::ClusterVersion()> version, std::uint64_t seed);
  ~InvalidationFrames() override;

  // gateway::resp::InvalidationPeers
  [[nodiscard]] bool listen() const override { return !listeners_.empty(); }
  void notify(model::KeyspaceId keyspace, std::optional<base::ByteView> key,
              std::uint64_t writer) override;
  [[nodiscard]] bool are_all_reporting() const override;

  // True when the frame was of this kind.
  bool on_frame(model::NodeId from, peer::FrameType type, base::ByteView body);
  void on_peer(model::NodeId peer, bool connected);
  void on_role(model::ShardId shard, bool leads);
  // Twice a second.
  void tick(const model::Directory& directory);

 private:
  struct Source {
    std::uint64_t series = 0;
    base::Instant requested_at;  // when the last subscription that it answered was sent
  };
  struct Listener {
    std::uint64_t series = 0;
    base::Instant until;
  };

  void on_subscribe_request(model::NodeId from, base::Reader& in);
  void on_invalidations(model::NodeId from, base::Reader& in);
  void on_invalidations_missed();
  void follow_keyspaces(const model::Directory& directory);
  void send();
  // On false, the subscriber will be notified that invalidations are missing.
  bool send_to(model::NodeId node, Listener& listener, std::int64_t answers,
               const std::string& changes);

  port::Executor& executor_;
  peer::Transport& transport_;
  gateway::resp::Tracking& tracking_;
  std::function<model::ClusterVersion()> version_;
  std::uint64_t last_series_;
  std::set<model::NodeId> connected_;
  std::map<model::NodeId, Source> sources_;
  std::map<model::NodeId, Listener> listeners_;
  std::set<model::ShardId> led_;
  std::vector<model::KeyspaceId> sharded_keyspaces_;  // sorted; as of the last tick
  base::Instant checked_at_;  // when all peers last reported, or silence last invalidated all keys
  std::string changes_;       // written in this turn
  model::KeyspaceId last_keyspace_;  // of the last key in changes_
  EndOfTurnTask turn_end_;
};

}  // namespace ostraka::node
