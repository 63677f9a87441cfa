// Administrative requests about keyspaces: list, create, drop, show and alter.
//
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "cluster/admin/api/database_requests.h"
#include "cluster/admin/api/request_context.h"
#include "model/directory.h"
#include "port/executor.h"
#include "routing/changes/shards.h"
#include "routing/router/callback_client.h"

#include <memory>
#include <string>
#include <vector>

namespace ostraka::admin {

class KeyspaceRequests {
 public:
  explicit KeyspaceRequests(RequestContext& context);

  // Each is a RequestContext::Handler.
  void list_keyspaces(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void create(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void drop(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void show(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void alter(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  // Replies to the requests that still wait for the leaders of a new keyspace.
  void stop();

 private:
  // A created keyspace whose shards do not all have a leader yet.
  struct PendingCreation {
    std::vector<model::ShardId> shards;
    base::Instant deadline;
    std::string answer;
    OnReply on_reply;
    model::KeyspaceId on_ring = {};  // a leaderless keyspace that not all nodes know yet
  };

  void create_on_ring(model::KeyspaceRecord record, cluster::ReadDirectory now, OnReply on_reply);
  void write_and_await(const cluster::DirectoryChange& change, const cluster::ReadDirectory& now,
                       PendingCreation beginning);
  void await_leaders();
  void remove_change_groups(const changes::Keyspace& dropped);

  RequestContext& context_;
  const RequestContext::Parts& parts_;
  DatabaseRequests databases_;
  router::CallbackClient caller_{parts_.executor, parts_.router};
  std::vector<PendingCreation> pending_creations_;
  std::unique_ptr<port::Timer> timer_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::admin
