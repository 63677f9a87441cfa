// A simulated operator that sends admin commands through the HTTP API at random times, without
// waiting for earlier commands. Many are rejected; none may do harm.
//
// Commands come in bursts on one shard and its right neighbour, because a conflict needs two
// operations on the same keys within a few milliseconds.
//
// Threads: one. Ownership: the world outlives it.
#pragma once

#include "base/prng.h"
#include "base/result.h"
#include "model/directory.h"
#include "sim/scenario.h"
#include "sim/swarm/member_operator.h"
#include "sim/swarm/user_operator.h"
#include "sim/world.h"

#include <cstddef>
#include <functional>
#include <map>
#include <string>

namespace ostraka::sim::internal {

class RandomOperator {
 public:
  explicit RandomOperator(World& world);

  // Error: invalid_argument for an unknown command.
  [[nodiscard]] base::Status start(const RandomFaults& plan);
  void stop();
  [[nodiscard]] MemberOperator& members() { return members_; }
  [[nodiscard]] UserOperator& users() { return users_; }

 private:
  void schedule_burst(base::Instant after);
  void burst();
  void on_shard(const std::string& command, const model::ShardRecord& shard);
  void split(const model::ShardRecord& shard);
  void move(const model::ShardRecord& shard, bool pins);
  void alter();
  void change_rules();
  void create();
  void drop();
  void reshard();
  void convert();
  void label();
  void change_settings();
  void place_by_zone();
  void change_log_replicas();
  void set_limits();
  [[nodiscard]] std::string any_node();
  [[nodiscard]] std::string any_replica_node(const model::ShardRecord& shard);

  World& world_;
  base::Prng prng_;
  MemberOperator members_;
  UserOperator users_{world_};
  // The commands that do not target a shard.
  std::map<std::string, std::function<void()>> commands_;
  RandomFaults plan_;
  model::Directory directory_;  // one node's view at the last burst
  // The settings that each keyspace started with, whose guarantees its workloads check.
  std::map<model::KeyspaceId, model::Replication> first_rules_;
  bool loses_data_ = false;
  bool stopped_ = false;
};

}  // namespace ostraka::sim::internal
