// Administrative requests about change streams (`changes_ms`). This class wraps HistoryRequests. It
// delays a reply until all shards record changes, so that a client can rely on the stream at once.
// It also sets the stream of an unsharded database, which the meta shard stores in its own state.
//
// Threads: one reactor. It adds at most three seconds to a request.
#pragma once

#include "base/result.h"
#include "cluster/admin/api/history_requests.h"
#include "cluster/admin/api/shard_poller.h"
#include "cluster/directory/directory_access.h"
#include "port/executor.h"
#include "replication/replica_store/store.h"
#include "routing/router/router.h"

#include <cstdint>
#include <memory>
#include <string>

namespace ostraka::admin {

class ChangeStreamRequests {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    router::Router& router;
    cluster::DirectoryAccess& directory;
    HistoryRequests& others;
  };
  explicit ChangeStreamRequests(const Parts& parts);

  // As HistoryRequests::handle(). If the keyspace has a stream, or the request sets it, the reply
  // has "changes_ms", "changes_in_force" and "changes_since_ms" (null unless in force).
  void handle(const std::string& what, const std::string& body, OnReply on_reply);

 private:
  struct Request;
  using Shared = std::shared_ptr<Request>;

  void alter_database(const Shared& request, const model::Directory& directory);
  void forward(const Shared& request, const std::string& what, const std::string& body);
  void on_answer(const Shared& request, base::Result<std::string> text);
  [[nodiscard]] static ShardPoller::Poll poll_for(const Shared& request);

  Parts parts_;
  ShardPoller poller_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::admin
