// Administrative requests between nodes. Any node accepts a request, and forwards it in an
// admin_request frame if the meta shard's leader must execute it.
//
// Every request ends within its time limit.
// Threads: one reactor. The number of requests in flight is bounded.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "cluster/agent/merge_steps.h"
#include "cluster/agent/shard_steps.h"
#include "cluster/membership/member_changes.h"
#include "cluster/membership/origin.h"
#include "cluster/rpc/admin_frame.h"
#include "cluster/rpc/shutdown_signal.h"
#include "model/ids.h"
#include "model/membership.h"
#include "port/executor.h"
#include "port/task/task_group.h"
#include "protocol/engines/engines.h"
#include "replication/peer/transport.h"
#include "replication/replica_store/store.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::cluster {

class AdminService {
 public:
  using OnReply = std::move_only_function<void(base::Result<std::string>)>;
  // `report` is empty for the node's status.
  using LocalStatus = std::move_only_function<std::string(std::string_view report)>;
  // Requests about keyspaces, shards and nodes; `what` is the end of their HTTP path.
  using OnKeyspaces =
      std::move_only_function<void(const std::string& what, const std::string& body, OnReply)>;

  struct Parts {
    port::Executor& executor;
    store::Store& store;
    peer::Transport& transport;
    model::ShardId shard;
    model::NodeId self;
    model::ClusterId cluster;
    const protocol::Engine& engine;
    const Origin& origin;
  };

  AdminService(Parts parts, LocalStatus local_status);

  // Executes the request here if this node leads, otherwise on the leader. The reply is JSON.
  void execute(AdminRequest request, OnReply on_reply);
  // Fetches another node's status, or its part of a report. A release without reports answers with
  // the error `malformed`.
  void request_status(model::NodeId node, std::string_view report, OnReply on_reply);
  // Asks a shard's leader for the log progress of its replicas (log_progress.h).
  void request_log_progress(model::NodeId leader, model::ShardId shard, OnReply on_reply);
  // Sends a step to the shard's leader.
  void request_step(model::NodeId leader, const ShardStep& step, OnReply on_reply);
  // Queries a node about its replicas of shards that have no leader.
  void query_replicas(model::NodeId node, std::string body, OnReply on_reply);
  void set_replica_query_handler(
      std::move_only_function<void(const std::string& body, OnReply)> on_replica_query) {
    on_replica_query_ = std::move(on_replica_query);
  }
  void set_table_request_handler(
      std::move_only_function<void(const std::string& body, OnReply)> on_table_request) {
    on_table_request_ = std::move(on_table_request);
  }
  // AdminOp::checksum, AdminOp::verify or AdminOp::tables, at any node, this one included.
  void request_check(model::NodeId node, AdminOp op, std::string body, OnReply on_reply);
  using OnCheck = std::move_only_function<base::Result<std::string>(AdminOp, const std::string&)>;
  void set_checks(OnCheck on_check) { on_check_ = std::move(on_check); }
  void set_dependency_check(MemberChanges::DependencyCheck need) {
    changes_.set_dependency_check(std::move(need));
  }
  void set_replacement_check(MemberChanges::DependencyCheck need) {
    changes_.set_replacement_check(std::move(need));
  }
  void set_voter_policy(VoterPolicy& policy) { changes_.set_voter_policy(policy); }
  // Sets the handler for AdminOp::keyspaces, which runs on the leader of the meta shard.
  void set_keyspaces(OnKeyspaces on_keyspaces) { on_keyspaces_ = std::move(on_keyspaces); }

  // True when the frame was administrative.
  bool on_frame(model::NodeId from, peer::FrameType type, base::ByteView body);
  void on_disconnected(model::NodeId peer);
  // Handles a join or greeting from a node that is not connected. Replies at once, or after the
  // change is committed. `objection` returns why the caller's certificate is not valid for the name
  // and address, or nothing if it is.
  using JoinCheck = std::function<std::string(const std::string& name, const std::string& address)>;
  void on_join(base::ByteView body, const JoinCheck& objection,
               std::move_only_function<void(std::string)> answer);
  // The leader writes incarnations into the membership as soon as it knows them.
  void announce(model::NodeId node, model::Incarnation incarnation) {
    changes_.announce(node, incarnation);
  }
  void stop();

  [[nodiscard]] std::string members_json() const;
  [[nodiscard]] const model::Configuration* configuration() const;
  [[nodiscard]] std::string name_of(model::NodeId node) const;

 private:
  using Reply = base::Result<std::string>;
  struct Waiting {
    model::NodeId asked;
    base::Instant deadline;
    OnReply on_reply;
  };

  [[nodiscard]] JoinReply greet(const AdminRequest& request);
  void judge(const AdminRequest& request, JoinReply& reply);
  void reply_with_address(model::NodeId node, JoinReply& reply) const;
  void run_here(const AdminRequest& request, OnReply on_reply);
  void send_to(model::NodeId node, AdminRequest request, base::Duration limit, OnReply on_reply);
  void on_request(model::NodeId from, base::ByteView body);
  void on_reply(model::NodeId from, base::ByteView body);
  port::Task<Reply> call(model::NodeId node, AdminRequest request, base::Duration limit);
  port::Task<Reply> transfer(AdminRequest request);
  port::Task<Reply> change(AdminRequest request);
  port::Task<JoinReply> admit(AdminRequest request);
  port::Task<JoinReply> replace(AdminRequest request);
  port::Task<Reply> run_step(std::string encoded);
  port::Task<base::Status> wait_until_applied(std::vector<ShardStep> confirmations);
  port::Task<Reply> request_confirmation(const ShardStep& confirmation);
  void expire();
  void arm();
  [[nodiscard]] std::string leader_address() const;

  Parts parts_;
  LocalStatus local_status_;
  OnKeyspaces on_keyspaces_;
  std::move_only_function<void(const std::string& body, OnReply)> on_replica_query_;
  std::move_only_function<void(const std::string& body, OnReply)> on_table_request_;
  OnCheck on_check_;
  ShutdownSignal shutdown_;
  MemberChanges changes_;
  std::map<std::uint64_t, Waiting> waiting_;
  std::uint64_t next_id_ = 1;
  std::unique_ptr<port::Timer> timer_;
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
