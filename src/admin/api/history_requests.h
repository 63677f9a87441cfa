// What operators ask about the history of keyspaces. It stands in front of RequestDispatcher: adds
// to its answers how far the shards are, and sets the one policy of the home shard, which is in
// that shard's state and not in the directory.
//
// Threads: one reactor. Every request ends, within three seconds more than it would without.
#pragma once

#include "admin/api/request_dispatcher.h"
#include "base/result.h"
#include "base/time.h"
#include "cluster/directory/directory_access.h"
#include "model/ids.h"
#include "port/executor.h"
#include "router/callback_client.h"
#include "router/router.h"
#include "store/store.h"

#include <nlohmann/json.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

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

  // As RequestDispatcher::handle(). An answer about a keyspace that has a history, or whose history
  // was named, also has "history_in_force" and "history_since_ms" (null unless it is in force).
  void handle(const std::string& what, const std::string& body, OnReply on_reply);

 private:
  struct Request;
  struct Survey;

  [[nodiscard]] base::Status check_version(const Request& request) const;
  void take(Request request, const model::Directory& directory);
  void forward(Request request);
  void answer_of_meta_shard(Request request);
  // Asks one shard after the other, each until it has the policy.
  void proceed(const std::shared_ptr<Survey>& survey);
  void on_status(const std::shared_ptr<Survey>& survey, const base::Result<std::string>& results);

  Parts parts_;
  router::CallbackClient caller_;
  std::vector<std::shared_ptr<Survey>> pausing_;
  std::unique_ptr<port::Timer> timer_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::admin
