// Waits until the standby has confirmed every write that completed before the wait began.
//
// It has no deadline, so the caller gives up by destroying it. Threads: one reactor. Destruction
// runs no callbacks.
#pragma once

#include "cluster/directory/directory_access.h"
#include "cluster/standby/sync/write_survey.h"
#include "codec/txn/mvcc.h"
#include "port/executor.h"
#include "routing/router/callback_client.h"

#include <memory>
#include <optional>

namespace ostraka::standby {

class CatchUp {
 public:
  CatchUp(const LocalCluster& cluster, cluster::DirectoryAccess& directory);

  [[nodiscard]] bool is_done() const { return is_done_; }

 private:
  void read_keyspaces();
  void poll();
  void repeat();

  const LocalCluster& cluster_;
  cluster::DirectoryAccess& directory_;
  router::CallbackClient client_;
  const base::Instant began_;
  std::unique_ptr<WriteSurvey> survey_;
  model::KeyspaceId last_part_;
  std::optional<codec::Timestamp> timestamp_;
  bool is_done_ = false;
  std::unique_ptr<port::Timer> timer_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::standby
