// The part of the simulated operator that changes the cluster's membership.
//
// It relies on the admin API to reject a removal that would lose data. Only lose() and spoil()
// inspect the replicas, because no API can reject a hardware failure.
//
// Threads: one. Ownership: the world outlives it.
#pragma once

#include "base/prng.h"
#include "base/time.h"
#include "sim/operator.h"
#include "sim/world.h"

#include <cstddef>
#include <set>
#include <string>

namespace ostraka::sim::internal {

// Sends one admin request to any node, once. Request and answer go into the trace, and success
// leaves the mark `operator_` + `command`.
void send_command(World& world, const std::string& command, const std::string& path,
                  const std::string& body, Operator::OnAnswer on_answer = nullptr);

class MemberOperator {
 public:
  explicit MemberOperator(World& world);

  // Starts the next absent node.
  void join();
  void promote();
  // Removes a running node. The node keeps running, and its clients keep writing to it.
  void remove();
  // Kills a node permanently and then removes it.
  void lose();
  // Corrupts a node's stored data, if every shard has other replicas to repair it from.
  void spoil();
  void drain();
  void transfer_leader();
  // Ends drains and abandons removals of running nodes. Lost nodes are still removed.
  void stop();

  // Switches removed nodes off. Returns what is unfinished; empty when the members of the cluster
  // are exactly the present machines.
  [[nodiscard]] std::string reconcile();

 private:
  [[nodiscard]] std::string any_staying();
  [[nodiscard]] bool may_take_one() const;
  [[nodiscard]] bool is_joining() const;
  [[nodiscard]] bool survives_loss_of(const std::string& name) const;
  [[nodiscard]] bool keeps_data(const std::string& lost, model::ShardId shard,
                                const model::Configuration& members) const;
  void set_draining(const std::string& name, bool drains);
  [[nodiscard]] bool has_leaderless_keyspace() const;
  void await_drained(const std::string& name);
  void ask_to_remove(const std::string& name);

  World& world_;
  base::Prng prng_;
  std::size_t next_joiner_;        // index into World::names()
  std::set<std::string> leaving_;  // nodes whose removal was requested
  std::set<std::string> lost_;
  std::size_t removals_open_ = 0;  // pending removals of running nodes
  base::Instant lost_at_;
  bool stopped_ = false;
};

}  // namespace ostraka::sim::internal
