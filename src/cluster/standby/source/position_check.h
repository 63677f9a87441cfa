// Checks that a standby's position and copies are from the primary's present history.
//
// A position may lie only in the lineage of a keyspace that is later dropped. So once the standby
// has passed, the primary stores the start of the meta shard's timeline, and trusts all earlier
// positions. Later positions lie in that timeline. Design: docs/design/0055.
//
// Threads: one reactor. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "port/executor.h"
#include "routing/changes/lineage_check.h"
#include "routing/changes/merged_row.h"
#include "routing/changes/routed_shards.h"
#include "routing/router/cluster_router.h"

#include <memory>
#include <optional>
#include <string>

namespace ostraka::standby {

class PositionCheck {
 public:
  // `on_verdict` is called in a later turn, and must not destroy the check.
  PositionCheck(port::Executor& executor, router::ClusterRouter& router,
                changes::KeyspaceStarts copies, codec::Timestamp position,
                port::Closure on_verdict);

  // Errors: history_diverged, and those of the shards.
  [[nodiscard]] const std::optional<base::Status>& verdict() const { return verdict_; }
  [[nodiscard]] std::string holdup() const;

 private:
  void check(const changes::KeyspaceStarts& copies, codec::Timestamp position);
  void read_timeline();
  void trust_until(codec::Timestamp timestamp);
  void finish(const base::Status& verdict);

  port::Executor& executor_;
  changes::RoutedShards shards_;
  port::Closure on_verdict_;
  codec::Timestamp trusted_until_ = 0;
  std::unique_ptr<changes::LineageCheck> lineage_;
  std::optional<base::Status> verdict_;
};

}  // namespace ostraka::standby
