#include "sim/invariants/quiet_end.h"

#include <fmt/format.h>

#include <functional>
#include <map>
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
// A site with slow commits merges its backlog in overlapping transactions, so its shards may not be
// free of locks for minutes. Each single lock must still be released soon.
constexpr Duration kLinksDrainWithin = Duration::seconds(180);
constexpr Duration kLockReleasedWithin = Duration::seconds(30);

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

// A stream that its sender has abandoned would keep other snapshots from the node.
std::string unfinished_snapshot(World& cluster) {
  for (const std::string& name : cluster.names()) {
    node::Node* const node = cluster.machine(name).node();
    if (node != nullptr && node->store() != nullptr &&
        node->store()->status().snapshots_receiving != 0) {
      return name + " still receives a snapshot";
    }
  }
  return {};
}

// `first_seen` has the time at which a poll first saw each transaction.
void check_lock_ages(World& cluster, std::map<std::string, base::Instant>& first_seen) {
  ShardInspector& inspector = cluster.shard_inspector();
  for (const std::string& node : cluster.names()) {
    for (const auto& [shard, bounds] : inspector.watch().held()) {
      kv::UnresolvedTxns left = inspector.unresolved_txns(node, shard);
      left.prepared.merge(left.expired_locks);
      for (const auto& [txn, keys] : left.prepared) {
        const base::Instant since = first_seen.try_emplace(txn, cluster.now()).first->second;
        if (cluster.now() - since > kLockReleasedWithin) {
          cluster.fail(fmt::format(
              "I-X7: at the quiet end a transaction has kept its locks in shard {} on {} for {} ms",
              shard.value(), node, (cluster.now() - since).as_milliseconds()));
          return;
        }
      }
    }
  }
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
  expect_within(cluster, kShardsSettleWithin, "",
                [&cluster] { return unfinished_snapshot(cluster); });
  std::map<std::string, base::Instant> first_seen;
  expect_within(cluster, is_linked ? kLinksDrainWithin : Duration(), "I-X7: ", [&] {
    check_lock_ages(cluster, first_seen);
    return cluster.shard_inspector().transaction_leftovers();
  });
}

}  // namespace ostraka::sim
