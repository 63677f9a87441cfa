// Administrative requests about MVCC retention (`history`). This class wraps RequestDispatcher and
// adds the shards' progress to its replies. It also sets the meta shard's single retention policy,
// which is stored in that shard's state instead of the directory.
//
// Threads: one reactor. It adds at most three seconds to a request.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/admin/api/request_dispatcher.h"
#include "cluster/admin/api/shard_poller.h"
#include "cluster/directory/directory_access.h"
#include "model/ids.h"
#include "port/executor.h"
#include "replication/replica_store/store.h"
#include "routing/router/router.h"

#include <nlohmann/json.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::admin {

class HistoryRequests {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    router::Router& router;
    cluster::DirectoryAccess& directory;
    RequestDispatcher& others;
  };
  explicit HistoryRequests(const Parts& parts);

  // As RequestDispatcher::handle(). If the keyspace has retention, or the request sets it, the
  // reply also has "history_in_force" and "history_since_ms" (null unless in force).
  void handle(const std::string& what, const std::string& body, OnReply on_reply);

 private:
  struct Request;
  struct Survey;

  [[nodiscard]] base::Status check_version(const Request& request) const;
  void take(Request request, const model::Directory& directory);
  void forward(Request request);
  void answer_of_meta_shard(Request request);
  [[nodiscard]] ShardPoller::Poll poll_for(Survey survey);

  Parts parts_;
  ShardPoller poller_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::admin
