// Unsafe recovery of shards that have permanently lost their quorum. It lists those shards and
// their surviving replicas and, on an operator's request, continues each from its most advanced
// survivor. Acknowledged writes can be lost. Design: docs/design/0009.
//
// Invariant: the survivor continues under a new shard identifier, so old replicas that return can
// neither join nor overwrite it.
//
// 1. The directory records the recovery and unassigns all other replicas of the old shard.
// 2. The controller repeats its request to the survivor until the survivor leads the new shard.
// 3. The new shard's record replaces the old record.
//
// A primary-backup replica cannot lead without a record, so for it step 3 happens as soon as the
// new shard is durable. Every step is idempotent, and a new controller resumes from the directory.
// If the survivor is down, step 2 waits for it.
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/agent/recovery/recovery_responder.h"
#include "cluster/controller/lost_shards.h"
#include "cluster/directory/directory_access.h"
#include "cluster/placement/cluster_info.h"
#include "cluster/reports/shard_reports.h"
#include "model/directory.h"
#include "port/executor.h"
#include "port/task/task.h"
#include "port/task/task_group.h"
#include "replication/replica_store/store.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace ostraka::cluster {

class AdminService;

// Whether one of the shard's replicas is being continued as a new shard.
[[nodiscard]] inline bool is_recovered(const model::Directory& directory, model::ShardId shard) {
  return std::ranges::find(directory.recoveries, model::RecoveryId{shard},
                           &model::RecoveryRecord::id) != directory.recoveries.end();
}

class ShardRecovery {
 public:
  using OnReply = std::move_only_function<void(base::Result<std::string>)>;
  // How long a node has been silent, as far as this controller knows.
  using Silence = std::function<base::Duration(model::NodeId)>;

  struct Parts {
    port::Executor& executor;
    store::Store& store;
    const ShardReports& reports;
    DirectoryAccess& directory;
    RecoveryResponder& replicas;  // of this node
    model::NodeId self;
    base::Duration dead_after;
  };

  explicit ShardRecovery(const Parts& parts) : parts_(parts) {}

  void begin(AdminService& admin) { admin_ = &admin; }
  void stop() { tasks_.cancel(); }
  void forget() {
    asked_.clear();
    created_.clear();
  }

  // {"shards":[ID,…], "recover":BOOL, "force":BOOL}: lists the recoverable shards among the named
  // ones, or else among all without a leader. `recover`: also recovers them. `force`: even if a
  // missing node was seen recently. Errors: invalid_argument, not_found, busy; stale_epoch (retry).
  void handle(const std::string& body, ReadDirectory now,
              const placement::ClusterInfo& cluster_info, const Silence& silence, OnReply on_reply);

  // Those of the same request's shards that only their store can recover. With "recover", it makes
  // the same check of the missing nodes.
  port::Task<base::Result<std::vector<LostShard>>> find_without_data(
      const std::string& body, const ReadDirectory& now, const placement::ClusterInfo& cluster_info,
      const Silence& silence);

  // Advances each recovery in the directory; the controller commits `change`. Returns true while a
  // recovery is in progress.
  [[nodiscard]] bool proceed(const model::Directory& directory, DirectoryChange& change);

 private:
  struct Search;

  [[nodiscard]] base::Result<Search> parse_request(const std::string& body, ReadDirectory now,
                                                   const placement::ClusterInfo& cluster_info,
                                                   const Silence& silence) const;
  port::Task<base::Result<std::string>> list_or_recover(Search search);
  port::Task<base::Result<std::vector<LostShard>>> find_losses(Search* search);
  port::Task<base::Result<std::vector<LostShard>>> find_store_losses(base::Result<Search> search);
  [[nodiscard]] base::Status check_silence(const Search& search, const LostShard& lost) const;
  port::Task<> find_replicas(Search* search);
  [[nodiscard]] std::string describe(const Search& search,
                                     const std::vector<LostShard>& lost) const;
  port::Task<base::Result<std::string>> recover(Search search, std::vector<LostShard> lost);
  port::Task<> create_successor(model::RecoveryRecord record);
  port::Task<base::Result<std::string>> ask(model::NodeId node, std::string request);

  Parts parts_;
  AdminService* admin_ = nullptr;
  std::map<model::ShardId, base::Instant> asked_;  // successors requested, and when to ask again
  std::set<model::ShardId> created_;               // primary-backup successors that are durable
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
