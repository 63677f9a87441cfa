#include "sim/workloads/standby/standby_workload.h"

#include "sim/faults/faults.h"
#include "sim/invariants/quiet_end.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <utility>

namespace ostraka::sim::internal {
namespace {

constexpr base::Duration kPairSettlesWithin = base::Duration::seconds(30);
constexpr base::Duration kPairPoll = base::Duration::milliseconds(130);
constexpr int kComparisons = 3;
constexpr std::size_t kDifferencesMax = 10;

}  // namespace

StandbyWorkload::StandbyWorkload(World& world, StandbyOptions options)
    : StandbyLoad(world, options.load),
      settings_(std::move(options)),
      first_{.world = world, .has_readers = true, .has_writers = true, .may_write = true},
      second_{.world = start_cluster("s", settings_.nodes, settings_.spares,
                                     world.options().etcd_keyspace)},
      operator_(first_, second_, start_lock_cluster(), settings_.plan) {
  for (const std::string& a : world.names()) {
    for (const std::string& b : second_.world.names()) {
      world.fabric().set_latency(a, b, settings_.latency);
    }
  }
  add_clients(first_);
  add_clients(second_);
}

World& StandbyWorkload::start_cluster(const std::string& prefix, std::uint32_t nodes,
                                      std::uint32_t spares, const std::string& etcd_keyspace) {
  WorldOptions options = world_.options();
  options.node_prefix = prefix;
  options.nodes = nodes;
  options.spares = spares;
  options.joiners = options.first_release = options.next_version = 0;
  options.seed = prng_.next();
  options.link_latency_max = {};
  options.etcd_keyspace = etcd_keyspace;
  World& cluster = world_.add_cluster(std::move(options));
  cluster.start_in_order();
  return cluster;
}

World* StandbyWorkload::start_lock_cluster() {
  if (std::ranges::count(settings_.plan.operations, "failover") == 0) {
    return nullptr;
  }
  World& cluster = start_cluster("lock", 1, 0, "locks");
  cluster.create_keyspaces({{"locks", 17, "etcd", {}}});
  return &cluster;
}

void StandbyWorkload::start() {
  StandbyLoad::start();
  // A standby creates keyspaces with the replication factors that it chooses.
  if (!settings_.plan.operations.empty()) {
    world_.shard_inspector().allow_voter_changes();
  }
  operator_.start();
  const bool promotes = std::ranges::any_of(settings_.plan.operations, [](const std::string& each) {
    return each == "promote" || each == "failover";
  });
  if (promotes && !world_.options().etcd_keyspace.empty()) {
    lease_holder_.emplace(operator_, stopped_, prng_.next());
  }
  if (!settings_.faults.empty()) {
    schedule_random_faults(second_.world, {.from = world_.now() - base::Instant{},
                                           .until = settings_.plan.until,
                                           .every = settings_.fault_every,
                                           .kinds = settings_.faults});
  }
  schedule_link_fault();
}

void StandbyWorkload::schedule_link_fault() {
  const std::int64_t mean = settings_.cut_every.as_milliseconds();
  const base::Instant at =
      world_.now() + base::Duration::milliseconds(prng_.between(mean / 4, mean * 7 / 4));
  if (mean != 0 && at <= base::Instant{} + settings_.plan.until) {
    world_.scheduler().schedule(at, sim_ports::OwnerId{}, [this] {
      strike_link();
      schedule_link_fault();
    });
  }
}

// Resets the connections between the clusters, or partitions them in one or both directions.
void StandbyWorkload::strike_link() {
  const std::uint64_t directions = prng_.below(4);
  const auto length = base::Duration::milliseconds(prng_.between(50, 1500));
  world_.note("fault: the link between the clusters, directions " + std::to_string(directions));
  sim_ports::SimFabric& fabric = world_.fabric();
  for (const std::string& a : first_.world.names()) {
    for (const std::string& b : second_.world.names()) {
      if (directions == 0) {
        fabric.reset_connections(a, b);
      }
      if ((directions & 1U) != 0) {
        fabric.partition_one_way(a, b);
      }
      if ((directions & 2U) != 0) {
        fabric.partition_one_way(b, a);
      }
      world_.scheduler().schedule(world_.now() + length, sim_ports::OwnerId{},
                                  [&fabric, a, b] { fabric.heal(a, b); });
    }
  }
}

std::string StandbyWorkload::compare(ClusterContents& primary) {
  const auto read = [this](World& cluster) -> base::Result<ClusterContents> {
    OSTRAKA_ASSIGN(ClusterContents contents, read_contents(cluster));
    // A new copy and an unsafe recovery start a stream again.
    if (settings_.load.traced != 0 && first_.copies + second_.copies == 0 &&
        !world_.marks().contains("operator_recover_lost")) {
      OSTRAKA_TRY(add_traced_changes(cluster, settings_.load.traced, contents));
    }
    return contents;
  };
  const base::Result<ClusterContents> original = read(operator_.primary().world);
  if (!original.has_value()) {
    return "on the primary, " + original.error().context;
  }
  const base::Result<ClusterContents> copy = read(operator_.standby().world);
  if (!copy.has_value()) {
    return "on the standby, " + copy.error().context;
  }
  primary = *original;
  return first_difference(*original, *copy);
}

void StandbyWorkload::await_operator() {
  const base::Instant limit = world_.now() + kPairSettlesWithin;
  while (!operator_.unfinished().empty() && !world_.violation() && world_.now() < limit) {
    world_.run_for(kPairPoll);
  }
  if (!operator_.unfinished().empty()) {
    world_.fail("I-S2: long after all faults had ended, " + operator_.unfinished());
  }
}

bool StandbyWorkload::settle() {
  const bool must_wait = settings_.plan.switches_back && !operator_.unfinished().empty();
  if (must_wait) {
    await_operator();
  }
  return must_wait;
}

std::string StandbyWorkload::judge() {
  await_operator();
  if (world_.violation()) {
    return {};
  }
  ClusterContents contents;
  std::string difference = compare(contents);
  // Keys still expire between the reads of the two clusters, but each such key differs only once.
  std::map<std::string, int> times_seen;
  while (!difference.empty() && ++times_seen[difference] < kComparisons &&
         times_seen.size() < kDifferencesMax) {
    world_.run_for(base::Duration::seconds(2));
    difference = compare(contents);
  }
  if (!difference.empty()) {
    return "I-S2: at the quiet end " + difference;
  }
  world_.mark("standby_compared");
  operator_.stop();                // a drill may follow
  check_quiet_end(second_.world);  // the runner checks the first cluster
  // An unsafe recovery may discard acknowledged writes.
  return world_.marks().contains("operator_recover_lost")
             ? std::string()
             : check_receipts(contents, operator_.saved(), operator_.excused());
}

}  // namespace ostraka::sim::internal
