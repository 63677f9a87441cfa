// The Redis protocol on a node: the RESP servers, scripts, keyspace notifications, and the frames
// that carry pub/sub messages and client-side cache invalidations between nodes.
//
// Threads: one reactor.
#pragma once

#include "gateway/resp/pubsub/keyspace_notifier.h"
#include "gateway/resp/server.h"
#include "gateway/resp/txn/transaction_handles.h"
#include "node/front_end.h"
#include "node/lifecycle/node_context.h"
#include "node/redis/cluster_commands.h"
#include "node/redis/invalidation_frames.h"
#include "node/redis/node_caches.h"
#include "node/redis/pubsub_frames.h"
#include "node/redis/redis_server_info.h"
#include "node/redis/sentinel_monitor.h"
#include "node/redis/slot_view.h"
#include "node/redis/tracking_lag_monitor.h"
#include "routing/changes/routed_shards.h"
#include "routing/changes/streams.h"

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::node {

class RedisFrontEnd final : public FrontEnd {
 public:
  explicit RedisFrontEnd(NodeContext& node)
      : node_(node), info_(node), tracking_lag_monitor_(tracking_) {}

  void attach_to_store(StoreHooks& hooks) override;
  void attach_to_cluster() override;
  [[nodiscard]] base::Status open() override;
  void drain(base::Instant deadline, std::move_only_function<void()> on_drained) override;
  void close() override;
  void retire() override;
  void change_password(const std::string& password) override;
  [[nodiscard]] bool on_frame(model::NodeId from, peer::FrameType type,
                              base::ByteView body) override;
  void on_peer(model::NodeId peer, bool is_connected) override;
  void on_peer_dead(model::NodeId peer) override { pubsub_frames_->on_peer_dead(peer); }
  void on_role(model::ShardId shard, bool is_leader) override;
  void on_routed(bool is_migrating) override;
  void on_users_loaded() override { resume_subscriptions(); }
  void tick() override;
  void add_addresses(Addresses& addresses) const override;
  void add_facts(admin::NodeFacts& facts) const override;
  [[nodiscard]] std::vector<gateway::resp::SlowCommandRecord> slow_commands() const override;
  [[nodiscard]] gateway::ClientMemory* client_memory() override;
  // Also accepts clients from an in-process network. Requires open().
  [[nodiscard]] base::Status serve_on(port::Network& network) {
    OSTRAKA_TRY(server_->listen(network, ""));
    return {};
  }

 private:
  // An address that serves one keyspace as database 0.
  struct ExtraAddress {
    std::string keyspace;
    std::unique_ptr<SlotView> view = {};  // null unless it is for Redis Cluster clients
    std::unique_ptr<gateway::resp::Server> server = {};
  };

  void open_scripts();
  void watch_keys();
  void on_messages_lost(model::NodeId peer);
  void report_replacements();
  void open_handles();
  void end_forbidden_waits();
  void resume_subscriptions();
  [[nodiscard]] gateway::resp::Options server_options();
  [[nodiscard]] base::Status open_cluster_addresses();
  [[nodiscard]] base::Status open_keyspace_addresses();
  // `network` is null for plaintext.
  [[nodiscard]] base::Status open_extra(ExtraAddress address, gateway::resp::Options options,
                                        port::Network* network, const std::string& listens);

  NodeContext& node_;
  RedisServerInfo info_;
  gateway::resp::Channels channels_;
  gateway::resp::Tracking tracking_;
  TrackingLagMonitor tracking_lag_monitor_;
  std::unique_ptr<port::ScriptRunner> scripts_;  // null: the node has no interpreter
  std::unique_ptr<gateway::resp::KeyspaceNotifier> keyspace_notifier_;
  std::unique_ptr<PubSubFrames> pubsub_frames_;
  std::unique_ptr<InvalidationFrames> invalidation_frames_;
  std::unique_ptr<gateway::resp::TransactionHandles> handles_;
  std::unique_ptr<changes::RoutedShards> change_shards_;
  std::unique_ptr<changes::Streams> change_streams_;
  std::unique_ptr<SentinelMonitor> sentinel_;  // null without --sentinel-name
  std::unique_ptr<NodeCaches> caches_;
  std::unique_ptr<ClusterCommands> cluster_commands_;
  std::unique_ptr<gateway::resp::Server> server_;  // null before open()
  std::vector<ExtraAddress> extra_addresses_;
  std::map<std::uint32_t, model::KeyspaceId> lineages_;  // of the databases, as last routed
  std::move_only_function<void()> on_drained_;
  std::size_t draining_ = 0;  // servers that have not drained yet
  std::string tls_address_;   // empty: no TLS listener
  bool can_read_ = true;      // as of the last tick, according to standby replication
};

}  // namespace ostraka::node
