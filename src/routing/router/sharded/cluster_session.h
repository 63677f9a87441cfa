// One client connection's session across the meta shard, sharded keyspaces and leaderless
// keyspaces. These have no keys in common, so their calls run concurrently. A command with keys in
// both the meta shard and a sharded keyspace runs alone on the connection.
//
// Threads: one reactor.
#pragma once

#include "routing/router/keyspace_server.h"
#include "routing/router/node_router.h"
#include "routing/router/router.h"
#include "routing/router/sharded/meta_shard_script.h"
#include "routing/router/sharded/session_services.h"
#include "routing/router/sharded/sharded_session.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <memory>

namespace ostraka::router {

class ClusterSession final : public Session {
 public:
  ClusterSession(NodeRouter& meta_shard, SessionServices& services, KeyspaceServer* leaderless)
      : meta_shard_(meta_shard.open_session()), services_(services), leaderless_(leaderless) {}
  ClusterSession(const ClusterSession&) = delete;
  ClusterSession& operator=(const ClusterSession&) = delete;
  ~ClusterSession() override;

  void submit(Call& call) override;
  [[nodiscard]] std::size_t in_flight() const override { return passed_on() + held_.size(); }

 private:
  [[nodiscard]] std::size_t passed_on() const {
    return meta_shard_->in_flight() + (sharded_ == nullptr ? 0 : sharded_->in_flight()) +
           (on_ring_ == nullptr ? 0 : on_ring_->in_flight());
  }
  [[nodiscard]] bool may_pass(bool is_mixed);
  void pass_on(Call& call, bool is_mixed);
  void pass_script(Call& call);
  void spread(Call& call);
  void schedule_check();
  void pass_held();

  // Declared before the session, whose destructor completes them.
  std::list<MetaShardScript> scripts_;
  std::uint64_t passed_ = 0;  // calls passed on so far
  std::unique_ptr<Session> meta_shard_;
  SessionServices& services_;
  std::unique_ptr<ShardedSession> sharded_;
  KeyspaceServer* leaderless_;  // null: no leaderless keyspaces
  std::unique_ptr<Session> on_ring_;
  std::deque<Call*> held_;
  bool has_passed_mixed_ = false;  // a mixed call may still be in flight
  // Checked by closures that can outlive this object. Created when the first call is held.
  std::shared_ptr<ClusterSession*> alive_;
};

}  // namespace ostraka::router
