#include "cli/lab/placement_sim.h"

#include "base/prng.h"
#include "cli/commands.h"
#include "cli/flags/number_validators.h"
#include "cluster/placement/overview.h"
#include "cluster/placement/placement.h"
#include "cluster/placement/placement_simulator.h"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::cli {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::uint64_t kShardBytes = 256U << 20;
constexpr double kCopySpeed = 50e6;  // bytes per second per transfer; a node receives two at once
constexpr double kLoadOfNode = 10'000;
constexpr double kEven = 0.1;
constexpr std::uint32_t kTurnsMax = 100'000;

double since(Clock::time_point start) {
  return std::chrono::duration<double>(Clock::now() - start).count();
}

placement::NodeInfo make_node(std::uint32_t id, std::uint32_t zones) {
  placement::NodeInfo node{.id = model::NodeId(id)};
  if (zones > 0) {
    node.labels["zone"] = "z" + std::to_string(id % zones + 1);
  }
  return node;
}

// The seed decides which shard gets which load.
void spread_load(placement::ClusterInfo& cluster_info, const PlacementArguments& arguments) {
  std::vector<double> parts;
  double sum = 0;
  for (std::size_t i = 1; i <= cluster_info.shards.size(); ++i) {
    parts.push_back(std::pow(static_cast<double>(i), -arguments.zipf));
    sum += parts.back();
  }
  base::Prng prng(arguments.seed);
  for (std::size_t i = parts.size(); i > 1; --i) {
    std::swap(parts[i - 1], parts[prng.below(i)]);
  }
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const double load = parts[i] / sum * kLoadOfNode * arguments.nodes;
    cluster_info.shards[i].reads = load / 2;
    cluster_info.shards[i].writes = load / 2;
  }
}

placement::ClusterInfo make_cluster(const PlacementArguments& arguments) {
  placement::ClusterInfo cluster_info;
  for (std::uint32_t id = 1; id <= arguments.nodes; ++id) {
    cluster_info.nodes.push_back(make_node(id, arguments.zones));
  }
  model::KeyspaceRecord keyspace{.id = model::kPartitionedFirst,
                                 .name = "data",
                                 .database = 16,
                                 .replicas = static_cast<std::uint8_t>(arguments.replicas),
                                 .spread = {"zone"}};
  keyspace.split_bytes = 2 * kShardBytes;
  cluster_info.keyspaces.push_back(keyspace);
  const auto initial_members = placement::place(cluster_info, keyspace, arguments.shards);
  cluster_info.shards.resize(arguments.shards);
  for (std::size_t i = 0; i < initial_members.size(); ++i) {
    placement::ShardInfo& shard = cluster_info.shards[i];
    shard.id = model::ShardId(i + 2);
    shard.keyspace = keyspace.id;
    shard.configuration = model::LogIndex(1);
    shard.leader = initial_members[i].front();
    shard.bytes = kShardBytes;
    shard.split_at = "m";
    for (const model::NodeId node : initial_members[i]) {
      shard.replicas.push_back({.node = node});
    }
  }
  spread_load(cluster_info, arguments);
  return cluster_info;
}

struct Phase {
  double whole = 0;  // seconds until every shard was fully replicated again
  double rest = 0;   // seconds until no work was left
  double plan_ms = 0;
  bool is_done = false;
};

// Runs the planner until it has no more work.
class Controller {
 public:
  // `interval`: simulated seconds between two plans.
  Controller(placement::PlacementSimulator& cluster, double interval)
      : cluster_(cluster), interval_(interval) {}

  Phase settle(bool only_whole = false) {
    Phase phase;
    bool is_whole = false;
    double planning = 0;
    Clock::time_point told = Clock::now();
    for (std::uint32_t turn = 1; turn <= kTurnsMax; ++turn) {
      if (!is_whole) {
        is_whole = placement::overview(cluster_.cluster_info()).under_replicated == 0;
        phase.whole = is_whole ? phase.rest : phase.whole;
      }
      const bool waits = cluster_.copies_under_way() > 0;
      const Clock::time_point start = Clock::now();
      const placement::Plan next = placement::plan(cluster_.cluster_info(), {.split = true});
      planning += since(start);
      phase.plan_ms = planning * 1'000 / turn;
      if ((next.steps.empty() && !waits) || (only_whole && is_whole)) {
        phase.is_done = is_whole;
        return phase;
      }
      cluster_.cluster_info().balancing = next.balancing;
      cluster_.carry_out(next.steps);
      cluster_.advance(interval_);
      phase.rest += interval_;
      if (since(told) > 5) {
        std::printf("  … after %.0f s: %zu replica transfers in progress, %zu steps planned\n",
                    phase.rest, cluster_.copies_under_way(), next.steps.size());
        std::fflush(stdout);
        told = Clock::now();
      }
    }
    return phase;
  }

 private:
  placement::PlacementSimulator& cluster_;
  const double interval_;
};

void lose(placement::PlacementSimulator& cluster, std::size_t index) {
  cluster.cluster_info().nodes[index].declared_dead = true;
  cluster.set_alive(cluster.cluster_info().nodes[index].id, false);
}

std::uint64_t replicas_of(const placement::ClusterInfo& cluster_info, std::size_t first,
                          std::size_t count) {
  std::uint64_t replicas = 0;
  for (const placement::ShardInfo& shard : cluster_info.shards) {
    for (const placement::ReplicaInfo& replica : shard.replicas) {
      replicas += replica.node.value() > first && replica.node.value() <= first + count ? 1 : 0;
    }
  }
  return replicas;
}

// Prints one row of the first table. Returns whether the cluster is fully replicated and balanced.
bool tell(const std::string& what, const Phase& phase, const placement::PlacementSimulator& cluster,
          std::uint64_t replicas, std::uint64_t least) {
  const placement::Imbalance even = placement::overview(cluster.cluster_info()).imbalance;
  std::printf("%-16s %7.0f s %7.0f s %8llu %8llu %8.1f %% %7.1f %% %7.1f %% %8.1f ms\n",
              what.c_str(), phase.whole, phase.rest, static_cast<unsigned long long>(replicas),
              static_cast<unsigned long long>(least), even.replicas * 100, even.leaders * 100,
              even.load * 100, phase.plan_ms);
  std::fflush(stdout);
  if (!cluster.violation().empty()) {
    std::printf("VIOLATION: %s\n", cluster.violation().c_str());
  }
  return phase.is_done && cluster.violation().empty() &&
         std::max({even.replicas, even.leaders, even.load}) <= kEven;
}

bool run_demo(const PlacementArguments& arguments) {
  placement::PlacementSimulator cluster(make_cluster(arguments), kCopySpeed);
  const std::uint64_t interval = 1 + arguments.shards / 100'000;
  Controller controller(cluster, static_cast<double>(interval));
  std::printf("%-16s %9s %9s %8s %8s %10s %9s %9s %11s\n", "", "repaired", "stable", "replicas",
              "minimum", "replicas", "leaders", "load", "plan time");
  std::printf("%-16s %9s %9s %8s %8s %30s\n", "", "after", "after", "created", "possible",
              "maximum imbalance");
  bool good = tell("new cluster", controller.settle(), cluster, cluster.counts().replica_copies, 0);
  if (arguments.add > 0) {
    const std::uint64_t before = cluster.counts().replica_copies;
    for (std::uint32_t i = 1; i <= arguments.add; ++i) {
      cluster.cluster_info().nodes.push_back(make_node(arguments.nodes + i, arguments.zones));
    }
    const std::uint64_t all = replicas_of(cluster.cluster_info(), 0, arguments.nodes);
    const Phase phase = controller.settle();
    good = tell(std::to_string(arguments.add) + " added", phase, cluster,
                cluster.counts().replica_copies - before,
                all * arguments.add / (arguments.nodes + arguments.add)) &&
           good;
  }
  if (arguments.lose > 0) {
    const std::uint64_t before = cluster.counts().replica_copies;
    const std::uint64_t lost = replicas_of(cluster.cluster_info(), 0, arguments.lose);
    for (std::uint32_t i = 0; i < arguments.lose; ++i) {
      lose(cluster, i);
    }
    const Phase phase = controller.settle();
    good = tell(std::to_string(arguments.lose) + " lost", phase, cluster,
                cluster.counts().replica_copies - before, lost) &&
           good;
  }
  return good;
}

// The time that a cluster needs to re-replicate the 300 replicas of a lost node.
double repair_time(std::uint32_t nodes, std::uint32_t replicas, bool has_spare) {
  constexpr std::uint32_t kReplicasPerNode = 300;
  PlacementArguments arguments;
  arguments.nodes = nodes;
  arguments.shards = kReplicasPerNode * nodes / replicas;
  arguments.replicas = replicas;
  arguments.zipf = 0;
  placement::PlacementSimulator cluster(make_cluster(arguments), kCopySpeed);
  if (has_spare) {
    cluster.cluster_info().nodes.push_back(make_node(nodes + 1, 0));
  }
  lose(cluster, 0);
  return Controller(cluster, 1).settle(/*only_whole=*/true).whole;
}

void draw_repair(const PlacementArguments& arguments) {
  constexpr double kWidth = 50;
  // The baseline is a fixed group of nodes with identical shards: only its members can repair it,
  // onto one spare node.
  const double group = repair_time(arguments.replicas, arguments.replicas, /*has_spare=*/true);
  const auto draw = [group](const std::string& what, double seconds) {
    const auto width = static_cast<std::size_t>(std::ceil(kWidth * seconds / group));
    std::printf("%16s %7.0f s  %s\n", what.c_str(), seconds, std::string(width, '#').c_str());
    std::fflush(stdout);
  };
  std::printf("\nTime to re-replicate one lost node with 300 replicas\n");
  for (const std::uint32_t nodes : {10U, 30U, 100U, 300U, 1'000U}) {
    if (nodes <= std::max(arguments.nodes, 10U)) {
      draw(std::to_string(nodes) + " nodes", repair_time(nodes, arguments.replicas, false));
    }
  }
  draw("in fixed groups", group);
}

}  // namespace

void declare_placement(CLI::App& app, PlacementArguments& arguments) {
  CLI::Option* wanted =
      app.add_flag("--placement", arguments.wanted,
                   "Instead of running scenarios, simulate shard placement, rebalancing and "
                   "repair, and report their duration and the resulting balance");
  const auto add = [&](const char* name, auto& value, const char* text, double from, double to) {
    app.add_option(name, value, text)
        ->needs(wanted)
        ->check(CLI::Range(from, to))
        ->capture_default_str()
        ->group("With --placement");
  };
  add("--nodes", arguments.nodes, "Initial number of nodes", 1, 1'000);
  add("--shards", arguments.shards, "Number of shards, 256 MB each", 1, 1'000'000);
  add("--replicas", arguments.replicas, "Replication factor: 1, 3 or 5", 1, 5);
  add("--zones", arguments.zones, "Number of zones to spread replicas over; 0 = none", 0, 100);
  add("--add", arguments.add, "Number of nodes that join once the cluster is stable", 0, 1'000);
  add("--lose", arguments.lose, "Number of nodes that then fail permanently", 0, 1'000);
  add("--zipf", arguments.zipf, "Zipf skew of the shard load; 0 = uniform, 1 = highly skewed", 0,
      2);
}

int run_placement(const PlacementArguments& arguments) {
  if (arguments.replicas % 2 == 0) {
    print_error("sim: --replicas must be 1, 3 or 5");
    return kExitUsage;
  }
  if (arguments.lose >= arguments.nodes) {
    print_error("sim: --lose must be less than the number of nodes, " +
                std::to_string(arguments.nodes));
    return kExitUsage;
  }
  const bool good = run_demo(arguments);
  if (arguments.replicas > 1) {
    draw_repair(arguments);
  }
  std::printf("\n%s\n",
              good ? "Fully replicated and balanced within 10 % after each change."
                   : "Under-replicated, or not balanced within 10 %, after at least one change.");
  return good ? kExitOk : kExitFailed;
}

}  // namespace ostraka::cli
