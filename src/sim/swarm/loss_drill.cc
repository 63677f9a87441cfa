#include "sim/swarm/loss_drill.h"

#include "cluster/migration/migration_records.h"
#include "codec/cluster/position.h"
#include "sim/client.h"
#include "sim/operator.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::sim::internal {
namespace {

class LossDrill {
 public:
  explicit LossDrill(World& world)
      : world_(world),
        procedure_(static_cast<Procedure>(world.prng().below(kProcedures.size()))),
        is_shared_(world.options().has_store && world.prng().chance(1, 2)),
        database_(procedure_ < Procedure::shard ? kFirstDatabase : kDefaultDatabase),
        name_(procedure_ < Procedure::shard ? "drill" : std::to_string(database_)) {}

  void run() {
    world_.object_store().end_checks();
    prepare();
    begin();
    lose_node();
    // Without its operator, a cutover must not keep the other shards closed.
    if (world_.prng().chance(1, 2)) {
      check_keys(/*are_all_served=*/false);
    }
    while (is_in_time("the advice does not end the migration: " + advice_) && follow_advice()) {
      world_.run_for(base::Duration::milliseconds(500));
    }
    check_keys(/*are_all_served=*/true);
    world_.mark(fmt::format("lost_in_{}", kProcedures.at(static_cast<std::size_t>(procedure_))));
  }

 private:
  using Json = nlohmann::json;
  enum class Procedure : std::uint8_t { convert, replace, shard, unshard };
  static constexpr std::array kProcedures{"conversion", "replacement", "sharding", "unsharding"};
  static constexpr std::uint32_t kDefaultDatabase = 13;
  static constexpr std::uint32_t kFirstDatabase = 900;
  static constexpr int kKeys = 16;
  static constexpr int kOk = 200;

  bool is_in_time(const std::string& failure) {
    if (world_.now() >= limit_) {
      world_.fail("I-L4: " + failure);
    }
    return !world_.violation();
  }

  // The router of any running node.
  const router::ShardMap& map() {
    const std::string leader = world_.leader();
    return world_.machine(leader.empty() ? world_.present().front() : leader)
        .node()
        ->router()
        ->map();
  }

  Operator::Answer ask(const std::string& path, const Json& body) {
    const auto answer = std::make_shared<std::optional<Operator::Answer>>();
    world_.admin_operator().insist(path, body.dump(),
                                   [answer](const Operator::Answer& given) { *answer = given; });
    while (!answer->has_value() && is_in_time("no node answers " + path + " " + body.dump())) {
      world_.run_for(base::Duration::milliseconds(2));
    }
    const Operator::Answer given = answer->value_or(Operator::Answer());
    world_.note(fmt::format("drill: {} {}: {}", path, body.dump(), given.body.substr(0, 400)));
    return given;
  }

  Json view(const std::string& path, const Json& body) {
    const Json parsed = Json::parse(ask(path, body).body, nullptr, /*allow_exceptions=*/false);
    return parsed.is_object() ? parsed : Json::object();
  }

  [[nodiscard]] Json layout(const std::string& name, int shards) const {
    Json fields{{"name", name}, {"partition", "slots"}, {"shards", shards}, {"replicas", 1}};
    if (is_shared_) {
      fields.update({{"storage", "shared"}, {"store", "cold"}});
    }
    return fields;
  }

  // Repeats the command until it succeeds, or until `is_excused`.
  template <typename Excuse>
  std::optional<Reply> call(std::uint32_t database, const std::vector<std::string>& command,
                            Excuse is_excused) {
    Client client(world_, "drill", world_.prng().next());
    client.use_database(database);
    Reply last;
    while (last.outcome != Outcome::ok && !is_excused() &&
           is_in_time(fmt::format("{} {} in database {} gives '{}'", command[0], command[1],
                                  database, last.text))) {
      if (client.in_flight() == 0) {
        client.send(command, [&last](const Reply& reply) { last = reply; });
      }
      world_.run_for(base::Duration::milliseconds(10));
    }
    client.stop();
    return last.outcome == Outcome::ok ? std::optional(last) : std::nullopt;
  }

  static std::string key_of(int number) { return fmt::format("drill{}", number); }

  void fill(std::uint32_t database) {
    for (int i = 0; i < kKeys; ++i) {
      call(database, {"SET", key_of(i), key_of(i)}, [] { return false; });
    }
  }

  // It stands for a restored backup.
  std::string create_copy() {
    const std::uint32_t database = kFirstDatabase + ++copies_;
    Json fields = layout(fmt::format("restored{}", database), 2);
    fields["database"] = database;
    ask("keyspace/create", fields);
    fill(database);
    return fields["name"];
  }

  void prepare() {
    if (procedure_ == Procedure::unshard) {
      ask("keyspace/alter", layout(name_, 3));
      while (view("keyspace/show", {{"name", name_}}).contains("move") &&
             is_in_time("the database is not sharded")) {
        world_.run_for(base::Duration::milliseconds(100));
      }
    } else if (procedure_ != Procedure::shard) {
      Json fields = layout(name_, 3);
      fields["database"] = database_;
      ask("keyspace/create", fields);
    }
    fill(database_);
    replacement_ = procedure_ == Procedure::replace ? create_copy() : "";
    world_.run_for(base::Duration::seconds(is_shared_ ? 5 : 1));  // for the checkpoints
  }

  void begin() {
    const Json fields =
        procedure_ == Procedure::replace   ? Json{{"name", name_}, {"with", replacement_}}
        : procedure_ == Procedure::unshard ? Json{{"name", name_}, {"partition", "whole"}}
                                           : layout(name_, 4);
    ask(procedure_ == Procedure::replace ? "keyspace/replace" : "keyspace/alter", fields);
    const auto is_copying = [this] {
      const model::KeyspaceRecord* const record = map().database(database_);
      return record != nullptr && is_migrating(*record) && !cluster::is_switching(record->phase);
    };
    const bool awaits_cutover = world_.prng().chance(3, 4);
    while (awaits_cutover && is_copying() && is_in_time("the copy does not end")) {
      world_.run_for(base::Duration::milliseconds(1));
    }
    const std::int64_t longest_ms = 90 + (12 * world_.options().link_latency_max.as_milliseconds());
    world_.run_for(base::Duration::milliseconds(world_.prng().between(0, longest_ms)));
  }

  void lose_node() {
    const std::vector<std::string> nodes = world_.present();
    const std::string victim = world_.prng().chance(1, 3) && !world_.leader().empty()
                                   ? world_.leader()
                                   : nodes[world_.prng().below(nodes.size())];
    lost_ = world_.machine(victim).node()->id();
    lost_name_ = victim;
    world_.note("drill: " + victim + " is lost");
    world_.remove_machine(victim);
  }

  [[nodiscard]] bool is_on_lost_node(const std::string& key) {
    const model::KeyspaceRecord* const record = map().database(database_);
    if (record == nullptr || (is_migrating(*record) && !cluster::is_source(record->phase))) {
      return false;  // the meta shard has it
    }
    std::string position;
    codec::append_position(position, record->partition, key);
    const model::ShardRecord* const shard = map().find(record->id, position);
    return shard != nullptr &&
           std::ranges::count(shard->replica_nodes, lost_, &model::ReplicaNode::node) > 0;
  }

  // A checkpoint may lack any key of the lost shard.
  void check_keys(bool are_all_served) {
    for (int i = 0; i < kKeys; ++i) {
      const std::string key = key_of(i);
      const auto reply =
          call(database_, {"GET", key}, [&] { return !are_all_served && is_on_lost_node(key); });
      if (reply.has_value() && reply->text != key && std::ranges::count(exposed_, key) == 0) {
        world_.fail(fmt::format("I-L4: {} was not in a lost shard, and is '{}'", key, reply->text));
      }
    }
  }

  // Returns false when nothing is left to do.
  bool follow_advice() {
    const Json shown = view("keyspace/show", {{"name", name_}});
    advice_ = shown.value("move", Json::object()).value("waiting", "");
    if (advice_.contains(fmt::format("keyspace alter {} --cancel", shown.value("name", "")))) {
      ask("keyspace/alter", {{"name", shown["name"]}, {"cancel", true}});
      world_.mark("drill_cancelled");
      return true;
    }
    if (shown.contains("move") && !advice_.contains("shard recover")) {
      return true;
    }
    bool has_loss = false;
    for (int i = 0; i < kKeys; ++i) {
      has_loss = has_loss || is_on_lost_node(key_of(i));
    }
    const Json lost = view("shard/recover", Json::object()).value("lost", Json::array());
    for (const Json& shard : lost) {
      if (shard["keyspace"] == shown.value("name", "")) {
        check_keys(/*are_all_served=*/false);
        repair(shard);
        return true;
      }
    }
    return has_loss || shown.contains("move") || !shown.contains("name");
  }

  // As `ostraka shard recover` advises.
  void repair(const Json& shard) {
    Json order{{"shards", {shard["id"]}}, {"recover", true}, {"force", true}};
    order["from_store"] = shard["needs_store"];
    if (shard["needs_store"] == true || !shard["copies"].empty()) {
      for (int i = 0; i < kKeys; ++i) {
        if (is_on_lost_node(key_of(i))) {
          exposed_.push_back(key_of(i));
        }
      }
      const Operator::Answer answer = ask("shard/recover", order);
      if (answer.status == kOk) {
        world_.mark("drill_recovered");
      }
      if (!answer.body.contains("keyspace replace")) {
        return;
      }
    }
    ask("member/remove", {{"name", lost_name_}});
    if (ask("keyspace/replace", {{"name", name_}, {"with", create_copy()}}).status == kOk) {
      world_.mark("drill_replaced");
    }
  }

  World& world_;
  const base::Instant limit_ = world_.now() + base::Duration::seconds(300);
  const Procedure procedure_;
  const bool is_shared_;
  const std::uint32_t database_;
  const std::string name_;
  std::string replacement_;
  std::uint32_t copies_ = 0;
  model::NodeId lost_;
  std::string lost_name_;
  std::string advice_;
  std::vector<std::string> exposed_;  // the keys of the shards that were recovered
};

}  // namespace

// A standby refuses resharding, and the meta shard must keep its quorum.
void run_loss_drill(World& world) {
  if (!world.violation() && world.clusters().size() == 1 && world.present().size() >= 3) {
    LossDrill(world).run();
  }
}

}  // namespace ostraka::sim::internal
