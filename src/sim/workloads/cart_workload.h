// Workload `carts`: clients of a leaderless keyspace with siblings write through any reachable
// node. They add to carts with OSTRAKA.GET and OSTRAKA.PUT, add to piles with blind writes,
// increment counters, and delete keys that they have set.
//
// At the end the replicas must have converged without reads, and hold every acknowledged write.
#pragma once

#include "sim/workloads/client_workload.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

struct CartOptions {
  std::uint32_t clients = 5;  // client i uses node i modulo the node count
  std::uint32_t keys = 3;     // carts, and as many counters
  std::uint32_t database = 0;
  std::int64_t think_ms_max = 50;
};

class CartWorkload final : public ClientWorkload {
 public:
  CartWorkload(World& world, CartOptions options);
  void start() override;
  void read_final_state() override;
  [[nodiscard]] std::string judge() override;

 private:
  struct Count {
    std::int64_t acknowledged = 0;
    std::int64_t unknown = 0;
  };

  void next(std::size_t client);
  void ask(std::size_t client, const std::vector<std::string>& command, Client::OnReply on_reply);
  void add_to_cart(std::size_t client, std::size_t cart);
  void add_to_pile(std::size_t client, std::size_t cart);
  void count(std::size_t client, std::size_t counter);
  void set_or_remove(std::size_t client);
  // Empty if all owners agree and no other node holds records.
  [[nodiscard]] std::string replica_difference();
  // Partitions of which a node holds records without owning them, in all leaderless keyspaces.
  [[nodiscard]] std::size_t partitions_to_hand_off();
  void read_finally(const std::vector<std::string>& command,
                    std::function<std::string(const Reply&)> judge);

  CartOptions options_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::vector<std::set<std::string>> carts_;  // acknowledged items; carts first, then piles
  std::vector<Count> counts_;
  std::vector<std::string> standing_;  // keys that were set, with no delete attempted
  std::vector<std::string> removed_;
  std::uint64_t next_item_ = 1;
};

}  // namespace ostraka::sim::internal
