#include "sim/swarm/loss_drill.h"

#include "cluster/migration/migration_records.h"
#include "sim/swarm/drill_operator.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::sim::internal {
namespace {

// The meta shard must keep its quorum.
bool can_lose_node(World& world) { return !world.violation() && world.present().size() >= 3; }

bool draws_shared_storage(World& world) {
  return world.options().has_store && world.prng().chance(1, 2);
}

class MigrationDrill {
 public:
  explicit MigrationDrill(World& world)
      : world_(world),
        procedure_(static_cast<Procedure>(world.prng().below(kProcedures.size()))),
        database_(procedure_ < Procedure::shard ? DrillOperator::kFirstDatabase : kDefaultDatabase),
        name_(procedure_ < Procedure::shard ? "drill" : std::to_string(database_)),
        operator_(
            world,
            {.name = name_, .database = database_, .is_shared = draws_shared_storage(world)}) {}

  void run() {
    world_.object_store().end_checks();
    prepare();
    begin();
    const std::vector<std::string> nodes = world_.present();
    operator_.lose(world_.prng().chance(1, 3) && !world_.leader().empty()
                       ? world_.leader()
                       : nodes[world_.prng().below(nodes.size())]);
    // Without its operator, a cutover must not keep the other shards closed.
    if (world_.prng().chance(1, 2)) {
      operator_.check_keys(/*are_all_served=*/false);
    }
    while (operator_.is_in_time("the advice does not end the migration: " + advice_) &&
           follow_advice()) {
      world_.run_for(base::Duration::milliseconds(500));
    }
    operator_.check_keys(/*are_all_served=*/true);
    world_.mark(fmt::format("lost_in_{}", kProcedures.at(static_cast<std::size_t>(procedure_))));
  }

 private:
  using Json = DrillOperator::Json;
  enum class Procedure : std::uint8_t { convert, replace, shard, unshard };
  static constexpr std::array kProcedures{"conversion", "replacement", "sharding", "unsharding"};
  static constexpr std::uint32_t kDefaultDatabase = 13;

  void prepare() {
    if (procedure_ == Procedure::unshard) {
      operator_.ask("keyspace/alter", operator_.layout(name_, 3));
      operator_.await_migration();
    } else if (procedure_ != Procedure::shard) {
      Json fields = operator_.layout(name_, 3);
      fields["database"] = database_;
      operator_.ask("keyspace/create", fields);
    }
    operator_.fill(database_);
    replacement_ = procedure_ == Procedure::replace ? operator_.create_copy() : "";
    // For the checkpoints.
    world_.run_for(base::Duration::seconds(operator_.keyspace().is_shared ? 5 : 1));
  }

  void begin() {
    const Json fields =
        procedure_ == Procedure::replace   ? Json{{"name", name_}, {"with", replacement_}}
        : procedure_ == Procedure::unshard ? Json{{"name", name_}, {"partition", "whole"}}
                                           : operator_.layout(name_, 4);
    operator_.ask(procedure_ == Procedure::replace ? "keyspace/replace" : "keyspace/alter", fields);
    const auto is_copying = [this] {
      const model::KeyspaceRecord* const record = operator_.map().database(database_);
      return record != nullptr && is_migrating(*record) && !cluster::is_switching(record->phase);
    };
    const bool awaits_cutover = world_.prng().chance(3, 4);
    while (awaits_cutover && is_copying() && operator_.is_in_time("the copy does not end")) {
      world_.run_for(base::Duration::milliseconds(1));
    }
    operator_.run_a_moment(90, 12);
  }

  // Returns false when nothing is left to do.
  bool follow_advice() {
    const Json shown = operator_.view("keyspace/show", {{"name", name_}});
    advice_ = shown.value("move", Json::object()).value("waiting", "");
    if (advice_.contains(fmt::format("keyspace alter {} --cancel", shown.value("name", "")))) {
      operator_.ask("keyspace/alter", {{"name", shown["name"]}, {"cancel", true}});
      world_.mark("drill_cancelled");
      return true;
    }
    if (shown.contains("move") && !advice_.contains("shard recover")) {
      return true;
    }
    const bool has_loss = operator_.has_key_on_lost_node();
    return operator_.repair_lost_shard(shown.value("name", "")) || has_loss ||
           shown.contains("move") || !shown.contains("name");
  }

  World& world_;
  const Procedure procedure_;
  const std::uint32_t database_;
  const std::string name_;
  DrillOperator operator_;
  std::string replacement_;
  std::string advice_;
};

class PlacementDrill {
 public:
  explicit PlacementDrill(World& world)
      : world_(world),
        procedure_(static_cast<Procedure>(world.prng().below(kProcedures.size()))),
        operator_(world, {.name = kName,
                          .database = DrillOperator::kFirstDatabase,
                          .replicas = draw_replicas(),
                          .is_shared = !is_ring() && draws_shared_storage(world)}) {}

  void run() {
    world_.object_store().end_checks();
    prepare();
    if (world_.violation()) {
      return;
    }
    begin();
    await_moment();
    lose_nodes();
    if (world_.prng().chance(1, 2)) {
      world_.run_for(base::Duration::seconds(6));  // until the loss is listed
      operator_.check_keys(/*are_all_served=*/false);
      operator_.repair_lost_shard(kName);
    }
    operator_.remove_lost_nodes();
    while (operator_.is_in_time("the advice does not end the procedure: " + unfinished_) &&
           (operator_.repair_lost_shard(kName) || !(unfinished_ = unfinished()).empty())) {
      world_.run_for(base::Duration::milliseconds(500));
    }
    operator_.check_keys(/*are_all_served=*/true);
    operator_.fill(operator_.keyspace().database);
    world_.mark(fmt::format("lost_in_{}", kProcedures.at(static_cast<std::size_t>(procedure_))));
  }

 private:
  using Json = DrillOperator::Json;
  enum class Procedure : std::uint8_t { split, merge, move, drain, resize, ring };
  static constexpr std::array kProcedures{"split", "merge", "move", "drain", "resize", "ring"};
  static constexpr const char* kName = "drill";

  [[nodiscard]] bool is_ring() const { return procedure_ == Procedure::ring; }
  [[nodiscard]] bool changes_bounds() const { return procedure_ <= Procedure::merge; }

  int draw_replicas() {
    return is_ring() || (data_nodes().size() >= 5 && world_.prng().chance(2, 3)) ? 3 : 1;
  }

  [[nodiscard]] std::vector<std::string> data_nodes() const {
    std::vector<std::string> nodes = world_.present();
    const std::string& witnesses = world_.options().witness_zone;
    std::erase_if(nodes, [&](const std::string& name) {
      return name == drained_ || (!witnesses.empty() && world_.zone_of(name) == witnesses);
    });
    return nodes;
  }

  std::string any_of(const std::vector<std::string>& nodes) {
    return nodes[world_.prng().below(nodes.size())];
  }

  void prepare() {
    Json fields = is_ring() ? Json{{"name", kName}, {"replication", "leaderless"}}
                            : operator_.layout(kName, 3);
    const std::uint32_t database = operator_.keyspace().database;
    fields["database"] = database;
    operator_.ask("keyspace/create", fields);
    operator_.fill(database);
    world_.run_for(base::Duration::seconds(5));  // for the checkpoints, and for every replica
    if (const model::KeyspaceRecord* const record = operator_.map().database(database);
        record != nullptr && !is_ring()) {
      const auto shards = operator_.map().shards(record->id);
      left_ = shards[0].id;
      subject_ = shards[1];
      for (const model::ReplicaNode& each : subject_.replica_nodes) {
        holders_.push_back(world_.machine(each.node).name());
      }
    } else {
      holders_ = data_nodes();
    }
  }

  void begin() {
    const std::uint64_t shard = subject_.id.value();
    std::vector<std::string> others = data_nodes();
    std::erase_if(others, [this](const auto& name) { return std::ranges::count(holders_, name); });
    if (procedure_ == Procedure::split) {
      operator_.ask("shard/split", {{"shard", shard}, {"at", "8192"}});
    } else if (procedure_ == Procedure::merge) {
      operator_.ask("shard/merge", {{"shard", left_.value()}});
    } else if (procedure_ == Procedure::move && !others.empty()) {
      operator_.ask("shard/move",
                    {{"shard", shard}, {"from", any_of(holders_)}, {"to", any_of(others)}});
    } else if (procedure_ == Procedure::resize) {
      operator_.ask("keyspace/alter",
                    {{"name", kName}, {"replicas", operator_.keyspace().replicas == 1 ? 3 : 1}});
    } else {
      drained_ = any_of(holders_);
      operator_.ask("node/change", {{"name", drained_}, {"draining", true}});
    }
  }

  // Whether a replica of the subject has taken the procedure's first step.
  bool has_begun() {
    return std::ranges::any_of(world_.present(), [this](const std::string& name) {
      replica::Replica* const replica = world_.machine(name).node()->store()->find(subject_.id);
      if (replica == nullptr) {
        return false;
      }
      const kv::StateMachine& state = replica->state_machine();
      const model::Configuration& members = replica->protocol().configuration();
      return changes_bounds() ? state.freeze().has_value() ||
                                    state.bounds().value_or(subject_.bounds) != subject_.bounds
                              : !members.learners.empty() || members.is_joint();
    });
  }

  void await_moment() {
    if (is_ring() || world_.prng().chance(1, 4)) {
      operator_.run_a_moment(is_ring() ? 3'000 : 400, 12);
      return;
    }
    const base::Instant limit = world_.now() + base::Duration::seconds(20);  // it may be refused
    while (!has_begun() && world_.now() < limit && !world_.violation()) {
      world_.run_for(base::Duration::microseconds(500));
    }
    operator_.run_a_moment(changes_bounds() ? 10 : 1'500, changes_bounds() ? 4 : 12);
  }

  // Mostly the nodes that have the subject.
  void lose_nodes() {
    const int count = operator_.keyspace().replicas == 1 || is_ring() ? 1 : 2;
    for (int i = 0; i < count; ++i) {
      std::vector<std::string> nodes = world_.present();
      std::erase_if(nodes, [this](const std::string& name) { return !operator_.is_spare(name); });
      std::vector<std::string> holders = nodes;
      std::erase_if(holders, [this](const std::string& name) {
        return world_.machine(name).node()->store()->find(subject_.id) == nullptr;
      });
      if (!nodes.empty()) {
        operator_.lose(any_of(holders.empty() || world_.prng().chance(1, 5) ? nodes : holders));
      }
    }
  }

  // What `keyspace show` or `shard list` shows as not done; empty if nothing.
  std::string unfinished() {
    const Json shown = operator_.view("keyspace/show", {{"name", kName}});
    if (shown.contains("move") || shown.value("ring", Json::object()).value("changing", false) ||
        !shown.contains("name")) {
      return shown.dump();
    }
    const bool can_drain = std::cmp_greater_equal(data_nodes().size(), shown.value("replicas", 0));
    for (const Json& shard : operator_.view("shards", nullptr).value("shards", Json::array())) {
      const auto is_left = [&](const Json& node) { return can_drain && node == drained_; };
      if (shard["keyspace"] == kName &&
          (shard["doing"] != "" || shard["leader"].is_null() ||
           (!drained_.empty() && std::ranges::any_of(shard["copies"], is_left)))) {
        return shard.dump();
      }
    }
    return {};
  }

  World& world_;
  const Procedure procedure_;
  std::string drained_;
  DrillOperator operator_;
  model::ShardId left_;
  model::ShardRecord subject_;  // the shard that the procedure changes; the right one of a merge
  std::vector<std::string> holders_;  // its nodes at the start
  std::string unfinished_;
};

}  // namespace

void run_migration_drill(World& world) {
  if (can_lose_node(world)) {
    MigrationDrill(world).run();
  }
}

void run_placement_drill(World& world) {
  if (can_lose_node(world)) {
    PlacementDrill(world).run();
  }
}

}  // namespace ostraka::sim::internal
