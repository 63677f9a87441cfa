#include "sim/invariants/quiet_end.h"

#include <fmt/format.h>

#include <functional>
#include <string>

namespace ostraka::sim {
namespace {

using base::Duration;

// Not a divisor of the product's intervals, or each poll could meet the same periodic entry.
constexpr Duration kQuietEndPoll = Duration::milliseconds(37);
// Replicas are moved and re-replicated only a few at a time.
constexpr Duration kShardsSettleWithin = Duration::seconds(120);
constexpr Duration kMetaShardSettlesWithin = Duration::seconds(1);
// Links to other clusters keep writing, also in transactions of their own.
constexpr Duration kLinksPauseWithin = Duration::seconds(30);

void expect_within(World& cluster, Duration span, const std::string& prefix,
                   const std::function<std::string()>& find_problem) {
  const base::Instant limit = cluster.now() + span;
  while (!cluster.violation()) {
    const std::string problem = find_problem();
    if (problem.empty()) {
      return;
    }
    if (cluster.now() >= limit) {
      cluster.fail(prefix + "at the quiet end " + problem);
    }
    cluster.run_for(kQuietEndPoll);
  }
}

// Different states at one index fail the run at once, because a later entry could hide them.
std::string unsettled_meta_shard(World& cluster) {
  const std::string leading = cluster.leader();
  if (leading.empty()) {
    cluster.fail("no leader at the quiet end");
    return {};
  }
  replica::Replica& leader = *cluster.machine(leading).node()->store()->find(model::kMetaShard);
  for (const std::string& name : cluster.names()) {
    node::Node* const node = cluster.machine(name).node();
    if (node == nullptr || name == leading) {
      continue;
    }
    replica::Replica* const replica =
        node->store() == nullptr ? nullptr : node->store()->find(model::kMetaShard);
    if (replica == nullptr) {
      return name + " has no replica";
    }
    if (replica->applied() != leader.applied()) {
      return fmt::format("{} has applied {}, and the leader {}", name, replica->applied().value(),
                         leader.applied().value());
    }
    if (replica->state_machine().state_hash() != leader.state_machine().state_hash()) {
      cluster.fail("I-R5: state of " + name + " differs at equal applied index");
    }
  }
  return {};
}

}  // namespace

void await_settled_shards(World& cluster) {
  expect_within(cluster, kShardsSettleWithin, "",
                [&cluster] { return cluster.shard_inspector().unsettled(/*at_rest=*/true); });
}

void check_quiet_end(World& cluster) {
  const bool is_linked = cluster.clusters().size() > 1;
  expect_within(cluster, is_linked ? kLinksPauseWithin : kMetaShardSettlesWithin, "",
                [&cluster] { return unsettled_meta_shard(cluster); });
  await_settled_shards(cluster);
  expect_within(cluster, is_linked ? kLinksPauseWithin : Duration(),
                "I-X7: ", [&cluster] { return cluster.shard_inspector().transaction_leftovers(); });
}

}  // namespace ostraka::sim
