// Answers the requests of other sites (messages.h). It runs on every node, and keeps one session
// for each link while requests arrive.
//
// Threads: one reactor. The host outlives it. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "cluster/multi_leader/host.h"
#include "port/task/task_group.h"
#include "routing/changes/routed_shards.h"
#include "routing/router/shard_client.h"

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace ostraka::multi_leader {

struct PullRequest;

class Source {
 public:
  using OnReply = std::move_only_function<void(base::Result<std::string>)>;

  explicit Source(const Host& host);
  ~Source();
  Source(const Source&) = delete;
  Source& operator=(const Source&) = delete;

  void answer(const std::string& request, OnReply on_reply);
  // Ends the sessions that have failed or are idle, or whose keyspace has changed.
  void drop_stale_sessions();
  // Fails the waiting requests.
  void stop();
  // Why no site may follow the keyspace: the site was rolled back. Or null.
  [[nodiscard]] const base::Error* refusal_of(model::KeyspaceId keyspace) const;
  // Looks for a rollback that another node or an earlier process has found.
  void load_refusal(model::KeyspaceId keyspace);

 private:
  class Session;

  struct Refusal {
    base::Error error;
    bool is_stored = false;  // or being stored
  };

  void note_rollback(model::KeyspaceId keyspace, const PullRequest& request);
  void store_refusal(model::KeyspaceId keyspace);
  void note_stored_refusal(model::KeyspaceId keyspace, base::ByteView record);

  const Host& host_;
  changes::RoutedShards shards_;
  // By keyspace and requesting site.
  std::map<std::pair<std::string, std::string>, std::unique_ptr<Session>> sessions_;
  std::map<model::KeyspaceId, Refusal> refusals_;
  const router::ShardClient client_{host_.router};
  port::TaskGroup tasks_{host_.executor};
};

}  // namespace ostraka::multi_leader
