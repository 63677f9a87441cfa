// Maintains the hash rings of leaderless keyspaces in the directory, and reports their state to
// operators (docs/design/0022). It acts on the leader of the meta shard.
//
// A ring follows the membership in two steps. First the old and the new owners are in force
// together. When the new owners report that they have all their data, the old owners are dropped.
// Each step is one directory change, so a new controller continues from the stored ring.
//
// Reads and writes do not depend on this class.
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/controller/controller.h"
#include "cluster/directory/directory_access.h"
#include "cluster/log.h"
#include "model/directory.h"
#include "port/executor.h"
#include "port/task/task_group.h"
#include "replication/replica_store/store.h"
#include "routing/leaderless/membership/layout.h"
#include "routing/leaderless/service.h"

#include <nlohmann/json_fwd.hpp>

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::cluster {

// The meta shard's leader builds the reply to /admin/keyspace/show, but client requests depend on
// which nodes the connected node can reach. This puts that node's view into the ring table.
[[nodiscard]] std::string with_local_view(std::string answer, const store::Store& store,
                                          const leaderless::Service& service);

struct ChangeProgress {
  std::size_t done = 0;
  std::size_t total = 0;
};

class RingController {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    leaderless::Service& service;
    DirectoryAccess& directory;
    const Controller& controller;
    Log& log;
  };

  explicit RingController(const Parts& parts) : parts_(parts) {}

  // Called on every node, before the router gets the directory.
  void on_directory(const model::Directory& directory);
  // This and the following methods require that this node leads the meta shard.
  void tick(const model::Directory& directory);

  // Gives a new keyspace its identifier and first ring. Returns the resulting replicas per key.
  // Errors: no_quorum, too_large.
  [[nodiscard]] base::Result<std::size_t> init_keyspace(model::KeyspaceRecord& keyspace,
                                                        model::Directory& directory) const;
  // Whether clients can select the keyspace on every live node.
  [[nodiscard]] bool is_known_to_all(model::KeyspaceId keyspace) const;
  // How many owners are ready for the keyspace's quorums. None if these are in force.
  [[nodiscard]] std::optional<ChangeProgress> quorum_progress(
      const model::KeyspaceRecord& keyspace) const;
  // Why the member must not be removed, and the remedy; empty if its removal loses no data.
  [[nodiscard]] std::string removal_obstacle(const model::Member& member,
                                             const model::Directory& directory) const;
  // Extend the replies to /admin/keyspace/show and /admin/nodes (whose rows are in member order).
  void add_to_keyspace(const model::KeyspaceRecord& keyspace, nlohmann::ordered_json& view) const;
  void add_to_nodes(const model::Directory& directory, nlohmann::ordered_json& nodes) const;

 private:
  [[nodiscard]] std::vector<leaderless::Candidate> candidates(
      const model::Directory& directory) const;
  // The keyspaces whose ring must change, with the change applied.
  [[nodiscard]] std::vector<model::KeyspaceRecord> next_steps(
      const model::Directory& directory) const;
  [[nodiscard]] DirectoryChange change_rings(const model::Directory& directory) const;
  [[nodiscard]] bool may_hold(const leaderless::Candidate& member,
                              const leaderless::Definition& keyspace) const;

  Parts parts_;
  std::vector<leaderless::Definition> rings_;  // from the local directory
  base::Instant check_at_;
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
