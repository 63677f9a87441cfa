// Applies one setting to the shards that this node leads.
//
// It compares each local replica with the wanted value until they agree, so a lost correction is
// repeated. It writes only to shards that differ, so the others stay quiesced.
// Threads: the node's reactor.
#pragma once

#include "base/time.h"
#include "cluster/directory/directory_access.h"
#include "model/cluster_version.h"
#include "model/directory.h"
#include "model/ids.h"
#include "port/executor.h"
#include "port/task/task_group.h"
#include "replication/replica_store/store.h"
#include "routing/router/router.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

namespace ostraka::cluster {

// A value that is decided in the meta shard, and that each shard must receive through its own log.
class ShardSetting {
 public:
  struct Policy {
    // Between checks of all shards(). Zero: on every tick. None: only when revision() changes.
    std::optional<base::Duration> full_check_interval = base::Duration();
    // A stale value could delete data, so corrections follow a linearizable read of the directory.
    bool needs_current_directory = false;
    // In flight, and per tick. Each correction is a log write and wakes a quiesced shard.
    std::size_t corrections_max = 64;
    base::Duration write_limit = base::Duration::seconds(1);
  };

  struct Nothing {};
  struct Later {};  // the shard cannot be corrected yet, and is checked again on the next tick
  struct Write {
    std::string command;
  };
  struct RaiseVersion {
    model::ClusterVersion version;
  };
  using Correction = std::variant<Nothing, Later, Write, RaiseVersion>;

  ShardSetting() = default;
  ShardSetting(const ShardSetting&) = delete;
  ShardSetting& operator=(const ShardSetting&) = delete;
  virtual ~ShardSetting() = default;

  [[nodiscard]] virtual Policy policy() const { return {}; }
  // Takes the wanted values from the directory.
  virtual void follow(const model::Directory& /*directory*/) {}
  // Changes with the wanted values, which brings the next check of all shards forward.
  [[nodiscard]] virtual std::uint64_t revision() const { return 0; }
  // Includes every shard that has the setting and that this node leads.
  [[nodiscard]] virtual std::vector<model::ShardId> shards() const = 0;
  // The next step towards the wanted value. It must be idempotent.
  [[nodiscard]] virtual Correction correction_for(model::ShardId shard,
                                                  replica::Replica& leader) const = 0;
};

class ShardReconciler {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    router::Router& router;
    DirectoryAccess& directory;
  };

  ShardReconciler(const Parts& parts, std::unique_ptr<ShardSetting> setting);

  // Takes the local directory, which may be stale.
  void on_directory(const model::Directory& directory) { setting_->follow(directory); }
  // This node may have become the shard's leader.
  void on_role(model::ShardId shard);
  // Called periodically.
  void tick();

 private:
  [[nodiscard]] ShardSetting::Correction correction_for(model::ShardId shard) const;
  [[nodiscard]] bool is_outdated(model::ShardId shard) const;
  port::Task<> read_directory_and_correct();
  void correct();
  port::Task<> write(model::ShardId shard, std::string command);

  Parts parts_;
  std::unique_ptr<ShardSetting> setting_;
  ShardSetting::Policy policy_;
  std::set<model::ShardId> outdated_;  // at their last check
  std::set<model::ShardId> in_flight_;
  std::uint64_t checked_revision_ = 0;
  base::Instant next_full_check_;
  bool is_reading_ = false;
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
