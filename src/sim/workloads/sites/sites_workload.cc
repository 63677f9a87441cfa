#include "sim/workloads/sites/sites_workload.h"

#include "sim/faults/faults.h"
#include "sim/invariants/quiet_end.h"
#include "sim/operator.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <optional>
#include <utility>

namespace ostraka::sim::internal {
namespace {

using base::Duration;

// Collecting a tombstone takes up to two sweeps after an acknowledgement each.
constexpr Duration kSitesSettleWithin = Duration::seconds(60);
constexpr Duration kSitesPoll = Duration::milliseconds(500);

std::string name_of_site(std::size_t site) { return std::string(1, static_cast<char>('a' + site)); }

template <typename Act>
void for_each_link(World& one, World& other, Act act) {
  for (const std::string& a : one.names()) {
    for (const std::string& b : other.names()) {
      act(a, b);
    }
  }
}

}  // namespace

SitesWorkload::SitesWorkload(World& world, SitesOptions options)
    : SitesLoad(world, options.load), settings_(std::move(options)), sites_{&world} {
  for (std::size_t site = 1; site < settings_.sites; ++site) {
    WorldOptions cluster = world.options();
    cluster.node_prefix = name_of_site(site);
    cluster.nodes = settings_.nodes;
    cluster.spares = cluster.joiners = cluster.first_release = cluster.next_version = 0;
    cluster.seed = prng_.next();
    cluster.link_latency_max = {};
    cluster.etcd_keyspace.clear();
    World& added = world.add_cluster(std::move(cluster));
    added.start_in_order();
    for (World* other : sites_) {
      const auto latency =
          Duration::microseconds(prng_.between(0, settings_.latency_max.as_microseconds()));
      for_each_link(added, *other, [&](const auto& a, const auto& b) {
        world.fabric().set_latency(a, b, latency);
      });
    }
    sites_.push_back(&added);
  }
  for (std::size_t site = 0; site < sites_.size(); ++site) {
    create_keyspace(site);
    add_clients(*sites_[site]);
  }
  if (const std::string problem = await([this] { return unsettled_site(false); });
      !problem.empty()) {
    world.fail("I-M5: at the start " + problem);
  }
}

std::string SitesWorkload::ask(World& site, const std::string& path, const std::string& body) {
  const auto answer = std::make_shared<std::optional<Operator::Answer>>();
  site.admin_operator().insist(path, body,
                               [answer](const Operator::Answer& given) { *answer = given; });
  for (const base::Instant limit = world_.now() + kSitesSettleWithin;
       !answer->has_value() && !world_.violation() && world_.now() < limit;) {
    world_.run_for(Duration::milliseconds(10));
  }
  const Operator::Answer given = answer->value_or(Operator::Answer());
  if (given.status != 200) {
    world_.fail(fmt::format("{} is refused: {}", path, given.body));
  }
  return given.body;
}

void SitesWorkload::create_keyspace(std::size_t site) {
  nlohmann::json names = nlohmann::json::array();
  for (std::size_t other = 0; other < sites_.size(); ++other) {
    names.push_back(name_of_site(other));
    nlohmann::json addresses = nlohmann::json::array();
    for (const std::string& node : sites_[other]->names()) {
      addresses.push_back(node + ":6379");
    }
    if (other != site) {
      ask(*sites_[site], "site/add",
          nlohmann::json{{"name", name_of_site(other)}, {"addresses", addresses}}.dump());
    }
  }
  KeyspaceSpec spec{"shared", settings_.load.database, "slots", settings_.keyspace};
  spec.parameters["replication"] = "multi-leader";
  spec.parameters["sites"] = names.dump();
  spec.parameters["topology"] = '"' + settings_.topology + '"';
  sites_[site]->create_keyspaces({spec});
}

void SitesWorkload::start() {
  SitesLoad::start();
  for (std::size_t site = 1; site < sites_.size() && !settings_.faults.empty(); ++site) {
    schedule_random_faults(*sites_[site], {.from = world_.now() - base::Instant{},
                                           .until = settings_.until,
                                           .every = settings_.fault_every,
                                           .kinds = settings_.faults});
  }
  schedule_link_fault();
  if (settings_.load.clock_ahead_ms != 0) {
    schedule_wrong_clock();
  }
}

// The site's log time stays ahead after its clocks are corrected.
void SitesWorkload::schedule_wrong_clock() {
  base::Instant at = world_.now();
  for (const std::int64_t ms : {settings_.load.clock_ahead_ms, -settings_.load.clock_ahead_ms}) {
    at = at + Duration::milliseconds(prng_.between(0, settings_.until.as_milliseconds() / 3));
    world_.scheduler().schedule(at, sim_ports::OwnerId{}, [this, ms] {
      world_.note(fmt::format("fault: the clocks of site 2 jump by {} ms", ms));
      for (const std::string& node : sites_[1]->names()) {
        sites_[1]->machine(node).clock().jump_wall(Duration::milliseconds(ms));
      }
    });
  }
}

void SitesWorkload::schedule_link_fault() {
  const std::int64_t mean = settings_.cut_every.as_milliseconds();
  const base::Instant at =
      world_.now() + Duration::milliseconds(prng_.between(mean / 4, mean * 7 / 4));
  if (mean != 0 && at <= base::Instant{} + settings_.until) {
    world_.scheduler().schedule(at, sim_ports::OwnerId{}, [this] {
      cut_link();
      schedule_link_fault();
    });
  }
}

// Cuts the link between two sites, in one or both directions.
void SitesWorkload::cut_link() {
  const std::size_t one = prng_.below(sites_.size());
  const std::size_t other = (one + 1 + prng_.below(sites_.size() - 1)) % sites_.size();
  const bool is_one_way = prng_.chance(1, 3);
  const auto length =
      Duration::milliseconds(prng_.between(50, settings_.cut_max.as_milliseconds()));
  world_.note(fmt::format("fault: the link from site {} to site {}{}", one + 1, other + 1,
                          is_one_way ? "" : " and back"));
  sim_ports::SimFabric& fabric = world_.fabric();
  for_each_link(*sites_[one], *sites_[other], [&](const std::string& a, const std::string& b) {
    is_one_way ? fabric.partition_one_way(a, b) : fabric.partition(a, b);
    world_.scheduler().schedule(world_.now() + length, sim_ports::OwnerId{},
                                [&fabric, a, b] { fabric.heal(a, b); });
  });
}

std::string SitesWorkload::await(const std::function<std::string()>& objection) {
  // A TTL of the site whose clock is ahead, and both acknowledgements, wait for the other clocks.
  const base::Instant limit =
      world_.now() + kSitesSettleWithin + Duration::milliseconds(3 * settings_.load.clock_ahead_ms);
  std::string problem = objection();
  for (; !problem.empty() && !world_.violation() && world_.now() < limit; problem = objection()) {
    world_.run_for(kSitesPoll);
  }
  return problem;
}

std::string SitesWorkload::unsettled_site(bool needs_collection) {
  for (World* site : sites_) {
    const auto status = nlohmann::json::parse(ask(*site, "sites", {}), nullptr, false);
    if (world_.violation()) {
      break;
    }
    const nlohmann::json& keyspace = status.at("keyspaces").at(0);
    bool is_settled = !needs_collection || keyspace.at("tombstones") == 0;
    for (const nlohmann::json& link : keyspace.at("links")) {
      is_settled = is_settled && link.at("state") == "following";
      if (link.at("conflicts") != 0) {
        world_.mark("sites_conflict");
      }
    }
    if (!is_settled) {
      return "a site has not settled: " + keyspace.dump();
    }
  }
  return {};
}

std::string SitesWorkload::difference() {
  const Contents first = read_contents(0);
  for (std::size_t site = 1; site < sites_.size(); ++site) {
    for (const auto& [read, items] : read_contents(site)) {
      if (items != first.at(read)) {
        return fmt::format("{} gives {} at site 1 and {} at site {}", read, first.at(read), items,
                           site + 1);
      }
    }
  }
  return {};
}

std::string SitesWorkload::judge() {
  std::string problem = await([this] { return unsettled_site(true); });
  problem = problem.empty() ? await([this] { return difference(); }) : problem;
  if (!problem.empty()) {
    return "I-M5: at the quiet end " + problem;
  }
  world_.mark("sites_compared");
  // The runner checks the first cluster in the same way.
  for (std::size_t site = 1; site < sites_.size(); ++site) {
    check_quiet_end(*sites_[site]);
  }
  const Contents contents = read_contents(0);
  return world_.violation() || world_.marks().contains("operator_recover_lost")
             ? std::string()
             : check_acknowledged(contents);
}

}  // namespace ostraka::sim::internal
