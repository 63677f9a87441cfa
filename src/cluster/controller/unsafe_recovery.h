// Shards whose group lost its majority for good: which there are, what is left of each, and that
// the most advanced copy left goes on alone.
//
// It goes on as another shard, so that the old copies are strangers when they come back. First the
// directory says so: whoever else holds the old shard deletes it. Then the survivor is told, again
// and again until it leads the new one; then that takes the old one's place. One that is appointed
// leads only by its record, so that is written when the survivor has the new one on its disk.
// Whoever controls the cluster goes on where the one before it stopped. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/agent/recovery_responder.h"
#include "cluster/controller/lost_shards.h"
#include "cluster/directory/directory_access.h"
#include "cluster/reports/shard_reports.h"
#include "model/directory.h"
#include "placement/cluster_info.h"
#include "port/executor.h"
#include "store/store.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ostraka::cluster {

class AdminService;

// Whether one of its copies is about to go on as another shard.
[[nodiscard]] inline bool is_recovered(const model::Directory& directory, model::ShardId shard) {
  return std::ranges::find(directory.recoveries, model::RecoveryId{shard},
                           &model::RecoveryRecord::id) != directory.recoveries.end();
}

class ShardRecovery {
 public:
  using OnReply = std::move_only_function<void(base::Result<std::string>)>;
  // Since when a node is silent, as far as this controller knows.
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
  void stop() { alive_.reset(); }
  void forget() {
    asked_.clear();
    created_.clear();
  }

  // {"shards":[ID,…], "recover":BOOL, "force":BOOL}: those that can be recovered, of all that have
  // no leader or of those that are named, and with `recover` they are. `force`: though a missing
  // node was there a moment ago.
  // Errors: invalid_argument, not_found, busy; stale_epoch: ask again.
  void handle(const std::string& body, ReadDirectory now,
              const placement::ClusterInfo& cluster_info, const Silence& silence, OnReply on_reply);

  // The next step of each recovery that the directory has; true when one is under way. For the
  // controller, which writes the change.
  [[nodiscard]] bool proceed(const model::Directory& directory, DirectoryChange& change);

 private:
  struct Search;

  void ask(const std::shared_ptr<Search>& search);
  void finish(Search& search);
  void recover(Search& search, const std::vector<LostShard>& lost);

  Parts parts_;
  AdminService* admin_ = nullptr;
  std::map<model::ShardId, base::Instant> asked_;  // survivors, and until when
  std::set<model::ShardId> created_;               // successors that are appointed, and durable
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::cluster
