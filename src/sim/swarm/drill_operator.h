// The operator of a loss drill. It fills one keyspace, loses nodes, checks the keys, and does what
// `ostraka shard recover` advises. Every call runs the world until it is done or the drill's time
// is over, which fails the run (I-L4).
//
// Threads: one. Ownership: the world outlives it.
#pragma once

#include "routing/router/shard_map.h"
#include "sim/client.h"
#include "sim/operator.h"
#include "sim/world.h"

#include <nlohmann/json.hpp>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

class DrillOperator {
 public:
  using Json = nlohmann::json;
  struct Keyspace {
    std::string name;
    std::uint32_t database = 0;
    int replicas = 1;
    bool is_shared = false;
  };
  // Later numbers are for restored copies.
  static constexpr std::uint32_t kFirstDatabase = 900;

  DrillOperator(World& world, Keyspace keyspace) : world_(world), keyspace_(std::move(keyspace)) {}

  [[nodiscard]] const Keyspace& keyspace() const { return keyspace_; }
  // Fails the run with `failure` once the time is over. False after any failure.
  bool is_in_time(const std::string& failure);
  // As a running node knows it.
  [[nodiscard]] const router::ShardMap& map();

  // Runs for up to `most_ms`, and the time of that many messages.
  void run_a_moment(std::int64_t most_ms, std::int64_t messages);

  Operator::Answer ask(const std::string& path, const Json& body);
  // As ask(), but does not repeat a request that is refused for the moment.
  Operator::Answer ask_once(const std::string& path, const Json& body);
  // The reply's object; empty if it has none.
  Json view(const std::string& path, const Json& body);
  // The fields of a request for this many shards, with the keyspace's replicas and storage.
  [[nodiscard]] Json layout(const std::string& name, int shards) const;
  void fill(std::uint32_t database);
  void await_migration();
  // Until a standby has what fill() has written to its primary.
  void await_keys();
  // Returns the name of a new keyspace that stands for a restored backup.
  std::string create_copy();

  // Whether the meta shard has a quorum without this node too.
  [[nodiscard]] bool is_spare(const std::string& node);
  void lose(const std::string& node);
  void remove_lost_nodes();
  [[nodiscard]] bool has_key_on_lost_node();
  // Without `are_all_served`, the keys of shards with a lost replica need not answer.
  void check_keys(bool are_all_served);
  // Repairs one lost shard of the keyspace with this name. False if none is listed.
  bool repair_lost_shard(const std::string& keyspace);

 private:
  Operator::Answer request(const std::string& path, const Json& body, bool insists);
  // Repeats the command until it succeeds, or until `is_excused`.
  std::optional<Reply> call(std::uint32_t database, const std::vector<std::string>& command,
                            const std::function<bool()>& is_excused);
  [[nodiscard]] bool is_on_lost_node(const std::string& key);
  void repair(const Json& shard);

  World& world_;
  const Keyspace keyspace_;
  const base::Instant limit_ = world_.now() + base::Duration::seconds(300);
  std::uint32_t copies_ = 0;
  std::vector<model::NodeId> lost_;
  std::vector<std::string> members_to_remove_;
  std::vector<std::string> exposed_;  // the keys that a recovery may have lost
};

}  // namespace ostraka::sim::internal
