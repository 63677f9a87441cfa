// One client connection, on the home shard and on keyspaces that are cut. The two have no key in
// common and run side by side; a command with keys of both has the connection to itself.
//
// Threads: one reactor.
#pragma once

#include "router/keyspace_server.h"
#include "router/node_router.h"
#include "router/router.h"
#include "router/sharded/meta_shard_script.h"
#include "router/sharded/session_services.h"
#include "router/sharded/sharded_session.h"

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

  // Before the session, which ends them.
  std::list<MetaShardScript> scripts_;
  std::uint64_t passed_ = 0;  // calls so far
  std::unique_ptr<Session> meta_shard_;
  SessionServices& services_;
  std::unique_ptr<ShardedSession> sharded_;
  KeyspaceServer* leaderless_;  // null: there are no such keyspaces
  std::unique_ptr<Session> on_ring_;
  std::deque<Call*> held_;
  bool has_passed_mixed_ = false;  // and it may still be in flight
  // Outlived by closures; made when something is first held.
  std::shared_ptr<ClusterSession*> alive_;
};

}  // namespace ostraka::router
