#include "cluster/agent/shard_version_upgrader.h"

#include "replication/replica/replica.h"

#include <cstddef>

namespace ostraka::cluster {
namespace {

// Each upgrade is a log write and wakes a quiesced shard.
constexpr std::size_t kRaisesATick = 32;

}  // namespace

bool ShardVersionUpgrader::is_behind(model::ShardId shard) const {
  const replica::Replica* const piece = store_.find(shard);
  return piece != nullptr && piece->leads() && piece->cluster_version() < of_meta_shard_;
}

void ShardVersionUpgrader::on_role(model::ShardId shard) {
  if (shard != model::kMetaShard && is_behind(shard)) {
    behind_.insert(shard);
  }
}

void ShardVersionUpgrader::tick() {
  const replica::Replica* const meta_shard = store_.find(model::kMetaShard);
  if (meta_shard != nullptr && meta_shard->cluster_version() != of_meta_shard_) {
    of_meta_shard_ = meta_shard->cluster_version();
    for (const model::ShardId shard : store_.shards()) {
      on_role(shard);
    }
  }
  std::size_t raised = 0;
  for (auto at = behind_.begin(); at != behind_.end() && raised < kRaisesATick;) {
    if (!is_behind(*at)) {
      at = behind_.erase(at);
      continue;
    }
    // Repeated on the next tick if not applied by then; a duplicate is harmless.
    static_cast<void>(store_.find(*at)->raise_cluster_version(of_meta_shard_));
    ++raised;
    ++at;
  }
}

}  // namespace ostraka::cluster
