#include "sim/swarm/standby_drill.h"

#include "sim/swarm/drill_operator.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::sim::internal {
namespace {

using DrillJson = DrillOperator::Json;

constexpr std::uint32_t kPairedDefaultDatabase = 13;
constexpr base::Duration kAdviceInterval = base::Duration::milliseconds(500);

struct DrillCluster {
  DrillCluster(World& cluster, const DrillOperator::Keyspace& keyspace)
      : world(cluster), admin(cluster, keyspace) {}

  [[nodiscard]] bool is_in(const char* state) const { return status.value("state", "") == state; }
  [[nodiscard]] bool has_role(const char* role) const { return status.value("role", "") == role; }
  [[nodiscard]] bool reports(const char* text) const {
    return status.value("error", DrillJson()).dump().contains(text);
  }

  World& world;
  DrillOperator admin;
  DrillJson status = DrillJson::object();
  DrillJson lost_shard;  // the first that the last round listed
  bool is_lost = false;
};

class StandbyDrill {
 public:
  StandbyDrill(World& first, World& second)
      : world_(first),
        keyspace_(draw_keyspace(first.prng())),
        first_(first, keyspace_),
        second_(second, keyspace_),
        is_promotion_(first.prng().chance(1, 3)) {}

  void run() {
    for (DrillCluster* const each : {&first_, &second_}) {
      each->world.object_store().end_checks();
      each->world.shard_inspector().allow_voter_changes();
    }
    read_statuses();
    DrillCluster& primary = first_.has_role("primary") ? first_ : second_;
    DrillCluster& standby = other_than(primary);
    prepare(primary, standby);
    if (world_.violation()) {
      return;
    }
    standby.world.admin_operator().ask(
        standby.world.present().front(), is_promotion_ ? "standby/promote" : "standby/switchover",
        is_promotion_ ? R"({"force":true})" : "{}", [](const Operator::Answer&) {});
    await_moment(primary, standby);
    lose(world_.prng().chance(1, 2) ? primary : standby);
    follow_advice_to_the_end();
    check_result();
    world_.mark(is_promotion_ ? "lost_in_promotion" : "lost_in_switchover");
  }

 private:
  // Databases 0 to 15 cannot be dropped, so they have other exits.
  static DrillOperator::Keyspace draw_keyspace(base::Prng& prng) {
    const std::uint32_t database =
        prng.chance(1, 3) ? kPairedDefaultDatabase : DrillOperator::kFirstDatabase;
    return {.name = database == kPairedDefaultDatabase ? fmt::format("db{}", database) : "drill",
            .database = database,
            .replicas = prng.chance(1, 5) ? 3 : 1};
  }

  DrillCluster& other_than(const DrillCluster& one) { return &one == &first_ ? second_ : first_; }

  void read_statuses() {
    for (DrillCluster* const each : {&first_, &second_}) {
      if (!each->is_lost) {
        each->status = each->admin.view("standby", nullptr);
      }
    }
  }

  // A refused order is repeated in the next round, if it is still advised.
  void order(DrillCluster& cluster, const std::string& what, const DrillJson& body) {
    DrillCluster& primary = cluster.has_role("primary") ? cluster : other_than(cluster);
    if (cluster.admin.ask_once("standby/" + what, body).body.contains("standby mode async") &&
        !primary.is_lost) {
      primary.admin.ask_once("standby/mode", {{"mode", "async"}});
    }
  }

  void copy_again(DrillCluster& cluster) {
    if (!other_than(cluster).lost_shard.is_null()) {
      return;  // the source is repaired first
    }
    DrillJson body{{"of", DrillJson::array()}, {"discard", true}, {"skip_unsupported", true}};
    for (const std::string& name : other_than(cluster).world.present()) {
      body["of"].push_back(name + ":6379");
    }
    order(cluster, "follow", body);
  }

  void prepare(DrillCluster& primary, DrillCluster& standby) {
    DrillJson fields = primary.admin.layout(keyspace_.name, 3);
    if (keyspace_.database == kPairedDefaultDatabase) {
      // A paired cluster refuses to shard it.
      for (; !primary.is_in("unpaired") && primary.admin.is_in_time("the pairing does not end");
           read_statuses()) {
        order(primary, "detach", DrillJson::object());
      }
      fields["name"] = std::to_string(keyspace_.database);
      primary.admin.ask("keyspace/alter", fields);
      primary.admin.await_migration();
    } else {
      fields["database"] = keyspace_.database;
      primary.admin.ask("keyspace/create", fields);
    }
    primary.admin.fill(keyspace_.database);
    follow_advice_to_the_end();
    standby.admin.await_keys();
    world_.run_for(base::Duration::seconds(3));  // for every replica
  }

  // Each change of a role is a step.
  void await_moment(DrillCluster& primary, DrillCluster& standby) {
    DrillCluster& watched = world_.prng().chance(1, 2) ? primary : standby;
    const auto role = [&watched] { return watched.admin.map().directory().standby.role; };
    const base::Instant limit = world_.now() + base::Duration::seconds(10);  // it may be refused
    for (std::uint64_t steps = world_.prng().below(3); steps > 0; --steps) {
      const model::ClusterRole before = role();
      while (role() == before && world_.now() < limit && !world_.violation()) {
        world_.run_for(base::Duration::microseconds(200));
      }
    }
    if (world_.prng().chance(1, 2)) {
      primary.admin.run_a_moment(10, 6);
    }
  }

  // False if the cluster needs each of its nodes.
  bool lose_node_of(DrillCluster& cluster) {
    std::vector<std::string> nodes = cluster.world.present();
    std::erase_if(nodes, [&](const std::string& name) { return !cluster.admin.is_spare(name); });
    if (nodes.empty()) {
      return false;
    }
    // A new leader of the meta shard must ask all shards again.
    const std::string leader = cluster.world.leader();
    cluster.admin.lose(std::ranges::count(nodes, leader) > 0 && world_.prng().chance(1, 2)
                           ? leader
                           : nodes[world_.prng().below(nodes.size())]);
    return true;
  }

  void lose(DrillCluster& cluster) {
    if (world_.prng().chance(1, 3) || !lose_node_of(cluster)) {
      cluster.is_lost = true;
      for (const std::string& name : cluster.world.present()) {
        cluster.world.crash(name, CrashKind::power);
      }
      world_.mark("drill_lost_cluster");
      may_lose_keys_ = world_.prng().chance(2, 3) && lose_node_of(other_than(cluster));
    }
    world_.run_for(base::Duration::seconds(8));  // until the loss is listed
    for (DrillCluster* const each : {&first_, &second_}) {
      each->admin.remove_lost_nodes();
    }
  }

  void follow_advice_to_the_end() {
    while (first_.admin.is_in_time(fmt::format("the advice does not repair the pair: {} {}",
                                               first_.status.dump(), second_.status.dump()))) {
      read_statuses();
      const bool is_first_done = first_.is_lost || !follow_advice(first_);
      if ((second_.is_lost || !follow_advice(second_)) && is_first_done) {
        return;
      }
      world_.run_for(kAdviceInterval);
    }
  }

  // Returns false when the cluster needs nothing more.
  bool follow_advice(DrillCluster& cluster) {
    const DrillCluster& other = other_than(cluster);
    if (other.is_lost && !cluster.is_in("unpaired") && !cluster.has_role("promoting") &&
        cluster.status.value("paired", false)) {
      continue_alone(cluster);
      return true;
    }
    const DrillJson lost =
        cluster.admin.view("shard/recover", DrillJson::object()).value("lost", DrillJson::array());
    const DrillJson before =
        std::exchange(cluster.lost_shard, lost.empty() ? DrillJson() : lost.front()["id"]);
    if (!lost.empty()) {
      if (before == cluster.lost_shard) {  // a new shard is listed until its replicas exist
        repair(cluster, lost.front());
      }
      return true;
    }
    if (other.is_lost) {
      return !cluster.is_in("unpaired");
    }
    if (cluster.is_in("fenced") || cluster.reports("follow --discard") ||
        (cluster.has_role("standby") && other.is_in("unpaired"))) {
      copy_again(cluster);
    }
    for (const std::string& name : excluded_) {
      if (cluster.has_role("standby") && cluster.status["unfollowed"].dump().contains(name)) {
        order(cluster, "include", {{"name", name}});
        return true;
      }
    }
    return !cluster.is_in("replicating") &&
           (!cluster.is_in("following") || !cluster.status["copying"].empty());
  }

  void continue_alone(DrillCluster& cluster) {
    if (cluster.has_role("standby")) {
      order(cluster, "promote", DrillJson::object());
    } else if (cluster.has_role("primary")) {
      order(cluster, "detach", DrillJson::object());
    } else if (cluster.has_role("fenced") || cluster.reports("standby detach --force") ||
               cluster.admin.view("shard/recover", DrillJson::object())
                   .dump()
                   .contains("standby detach --force")) {
      order(cluster, "detach", {{"force", true}});
      world_.mark("drill_detached");
    }
  }

  void repair(DrillCluster& cluster, const DrillJson& shard) {
    const std::string advice = shard.value("advice", "");
    const std::string name = shard.value("keyspace", "");
    DrillCluster& other = other_than(cluster);
    if (shard["needs_store"] == true || !shard["copies"].empty()) {
      may_lose_keys_ = may_lose_keys_ || name == keyspace_.name;
      cluster.admin.ask_once("shard/recover", {{"shards", {shard["id"]}},
                                               {"recover", true},
                                               {"force", true},
                                               {"from_store", shard["needs_store"]}});
    } else if (advice.contains("standby promote --force")) {
      if (other.is_in("copying") && advice.contains("'ostraka standby detach' here")) {
        order(cluster, "detach", DrillJson::object());
      } else if (other.has_role("standby")) {
        order(other, "promote", {{"force", true}});
      }
    } else if (advice.contains(fmt::format("standby exclude {}'", name))) {
      // The old primary saves the keys to its file.
      may_lose_keys_ = may_lose_keys_ || (cluster.has_role("promoting") && name == keyspace_.name);
      excluded_.push_back(name);
      order(cluster, "exclude", {{"name", name}});
      world_.mark("drill_excluded_as_" + cluster.status.value("role", ""));
    } else if (advice.contains("standby follow --discard")) {
      if (advice.contains("'ostraka standby detach' on the primary") && other.has_role("primary")) {
        order(other, "detach", DrillJson::object());
      }
      copy_again(cluster);
      world_.mark("drill_copied_as_" + cluster.status.value("role", ""));
    } else if (name == keyspace_.name) {
      cluster.admin.ask_once(
          "keyspace/replace",
          {{"name", name}, {"with", cluster.admin.create_copy()}, {"confirm", true}});
    } else {
      cluster.admin.ask_once("keyspace/drop", {{"name", name}});
    }
  }

  void check_result() {
    DrillCluster& primary = !first_.is_lost && first_.has_role("primary") ? first_ : second_;
    DrillCluster& other = other_than(primary);
    if (!may_lose_keys_) {
      primary.admin.check_keys(/*are_all_served=*/true);
    }
    const bool exists =
        primary.admin.view("keyspace/show", {{"name", keyspace_.name}}).contains("name");
    const std::uint32_t database = exists ? keyspace_.database : kPairedDefaultDatabase - 1;
    primary.admin.fill(database);
    if (!other.is_lost && exists) {
      other.admin.await_keys();
    }
  }

  World& world_;
  const DrillOperator::Keyspace keyspace_;
  DrillCluster first_;
  DrillCluster second_;
  const bool is_promotion_;
  bool may_lose_keys_ = false;  // the operator has accepted that, or both copies were lost
  std::vector<std::string> excluded_;
};

}  // namespace

World* standby_cluster_of(World& world) {
  const auto found = std::ranges::find_if(
      world.clusters(), [](const World* each) { return each->options().node_prefix == "s"; });
  return found == world.clusters().end() ? nullptr : *found;
}

void run_standby_drill(World& world) {
  if (!world.violation()) {
    StandbyDrill(world, *standby_cluster_of(world)).run();
  }
}

}  // namespace ostraka::sim::internal
