// What a node keeps from one pull to the next, which usually continues where the last has ended.
//
// Threads: one reactor. Destruction runs no callbacks.
#pragma once

#include "base/time.h"
#include "cluster/standby/source/unsharded_settings.h"
#include "port/executor.h"
#include "routing/changes/merged_reader.h"
#include "routing/changes/routed_shards.h"
#include "routing/router/cluster_router.h"

#include <memory>
#include <optional>

namespace ostraka::standby {

class PullCache {
 public:
  PullCache(port::Executor& executor, router::ClusterRouter& router);

  [[nodiscard]] bool is_parked_at(const changes::KeyspaceStarts& keyspaces,
                                  const changes::MergedRowId& after) const;
  // The parked reader if it is at this place, and otherwise a new reader.
  [[nodiscard]] std::unique_ptr<changes::MergedReader> open(changes::KeyspaceStarts keyspaces,
                                                            const changes::MergedRowId& after);
  // Keeps the reader for a few seconds, so that it goes on tracking the frontier.
  void park(std::unique_ptr<changes::MergedReader> reader);

  // Nothing unless they were read within the last second.
  [[nodiscard]] std::optional<UnshardedSettings> recent_settings() const;
  void keep_settings(UnshardedSettings settings);

 private:
  port::Executor& executor_;
  changes::RoutedShards shards_;
  std::unique_ptr<changes::MergedReader> parked_;
  std::unique_ptr<port::Timer> timer_;
  std::optional<UnshardedSettings> settings_;
  base::Instant settings_read_at_;
};

}  // namespace ostraka::standby
