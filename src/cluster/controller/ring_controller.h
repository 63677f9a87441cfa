// The rings of leaderless keyspaces in the directory. Where the home shard is led it has them
// follow the members, in two steps: old and new owners together, and when the new ones have said
// that they have everything, these alone. It tells operators how far that is.
//
// Nobody depends on it to read or write. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/controller/controller.h"
#include "cluster/directory/directory_access.h"
#include "cluster/log.h"
#include "leaderless/membership/layout.h"
#include "leaderless/service.h"
#include "model/directory.h"
#include "port/executor.h"
#include "store/store.h"

#include <nlohmann/json_fwd.hpp>

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::cluster {

// The answer to /admin/keyspace/show is made by the leader of the home shard, but requests go by
// what the connected node reaches: this puts that node's view into the ring's table.
[[nodiscard]] std::string with_local_view(std::string answer, const store::Store& store,
                                          const leaderless::Service& service);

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

  // On every node, before its router has it.
  void on_directory(const model::Directory& directory);
  // All that follows requires that this node leads the home shard.
  void tick(const model::Directory& directory);

  // Gives a new keyspace its identifier and its first ring; how many copies a key has then.
  // Errors: no_quorum, too_large.
  [[nodiscard]] base::Result<std::size_t> found(model::KeyspaceRecord& keyspace,
                                                model::Directory& directory) const;
  // Clients can choose it at every node that is there.
  [[nodiscard]] bool is_known_to_all(model::KeyspaceId keyspace) const;
  // Why the member must not be removed, and what helps; empty when it takes nothing with it.
  [[nodiscard]] std::string removal_obstacle(const model::Member& member,
                                             const model::Directory& directory) const;
  // To the answers of /admin/keyspace/show, and /admin/nodes in the order of the members.
  void add_to_keyspace(const model::KeyspaceRecord& keyspace, nlohmann::ordered_json& view) const;
  void add_to_nodes(const model::Directory& directory, nlohmann::ordered_json& nodes) const;

 private:
  [[nodiscard]] std::vector<leaderless::Candidate> candidates(
      const model::Directory& directory) const;
  // Keyspaces whose ring has a step to take, behind that step.
  [[nodiscard]] std::vector<model::KeyspaceRecord> next_steps(
      const model::Directory& directory) const;
  [[nodiscard]] bool may_hold(const leaderless::Candidate& member,
                              const leaderless::Definition& keyspace) const;

  Parts parts_;
  std::vector<leaderless::Definition> rings_;  // of the directory here
  base::Instant check_at_;
  bool is_working_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::cluster
