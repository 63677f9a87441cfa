#include "sim/swarm/drill_operator.h"

#include "cluster/migration/migration_records.h"
#include "codec/cluster/position.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

namespace ostraka::sim::internal {
namespace {

constexpr int kDrillKeys = 16;
constexpr int kDrillOk = 200;
constexpr int kDrillNotFound = 404;

std::vector<std::string> drill_keys() {
  std::vector<std::string> keys;
  keys.reserve(kDrillKeys);
  for (int i = 0; i < kDrillKeys; ++i) {
    keys.push_back(fmt::format("drill{}", i));
  }
  return keys;
}

}  // namespace

bool DrillOperator::is_in_time(const std::string& failure) {
  if (world_.now() >= limit_) {
    world_.fail("I-L4: " + failure);
  }
  return !world_.violation();
}

const router::ShardMap& DrillOperator::map() {
  const std::string leader = world_.leader();
  return world_.machine(leader.empty() ? world_.present().front() : leader).node()->router()->map();
}

void DrillOperator::run_a_moment(std::int64_t most_ms, std::int64_t messages) {
  most_ms += messages * world_.options().link_latency_max.as_milliseconds();
  world_.run_for(base::Duration::microseconds(world_.prng().between(0, most_ms * 1000)));
}

Operator::Answer DrillOperator::ask(const std::string& path, const Json& body) {
  return request(path, body, /*insists=*/true);
}

Operator::Answer DrillOperator::ask_once(const std::string& path, const Json& body) {
  return request(path, body, /*insists=*/false);
}

Operator::Answer DrillOperator::request(const std::string& path, const Json& body, bool insists) {
  const auto answer = std::make_shared<std::optional<Operator::Answer>>();
  const std::string text = body.is_null() ? "" : body.dump();
  const auto on_answer = [answer](const Operator::Answer& given) { *answer = given; };
  if (insists) {
    world_.admin_operator().insist(path, text, on_answer);
  } else {
    world_.admin_operator().ask(world_.present().front(), path, text, on_answer);
  }
  while (!answer->has_value() && is_in_time("no node answers " + path + " " + text)) {
    world_.run_for(base::Duration::milliseconds(2));
  }
  const Operator::Answer given = answer->value_or(Operator::Answer());
  world_.note(fmt::format("drill: {} {}: {}", path, text, given.body.substr(0, 400)));
  return given;
}

DrillOperator::Json DrillOperator::view(const std::string& path, const Json& body) {
  const Json parsed = Json::parse(ask(path, body).body, nullptr, /*allow_exceptions=*/false);
  return parsed.is_object() ? parsed : Json::object();
}

DrillOperator::Json DrillOperator::layout(const std::string& name, int shards) const {
  Json fields{
      {"name", name}, {"partition", "slots"}, {"shards", shards}, {"replicas", keyspace_.replicas}};
  if (keyspace_.is_shared) {
    fields.update({{"storage", "shared"}, {"store", "cold"}});
  }
  return fields;
}

std::optional<Reply> DrillOperator::call(std::uint32_t database,
                                         const std::vector<std::string>& command,
                                         const std::function<bool()>& is_excused) {
  Client client(world_, "drill", world_.prng().next());
  client.use_database(database);
  Reply last;
  while (last.outcome != Outcome::ok && !is_excused() &&
         is_in_time(fmt::format("{} {} in database {} gives '{}'", command[0], command[1], database,
                                last.text))) {
    if (client.in_flight() == 0) {
      client.send(command, [&last](const Reply& reply) { last = reply; });
    }
    world_.run_for(base::Duration::milliseconds(10));
  }
  client.stop();
  return last.outcome == Outcome::ok ? std::optional(last) : std::nullopt;
}

void DrillOperator::fill(std::uint32_t database) {
  for (const std::string& key : drill_keys()) {
    call(database, {"SET", key, key}, [] { return false; });
  }
}

void DrillOperator::await_migration() {
  while (view("keyspace/show", {{"name", keyspace_.name}}).contains("move") &&
         is_in_time("the database is not sharded")) {
    world_.run_for(base::Duration::milliseconds(100));
  }
}

void DrillOperator::await_keys() {
  for (const std::string& key : drill_keys()) {
    while (call(keyspace_.database, {"GET", key}, [] { return false; }).value_or(Reply()).text !=
               key &&
           is_in_time("the standby lacks " + key)) {
      world_.run_for(base::Duration::milliseconds(100));
    }
  }
}

std::string DrillOperator::create_copy() {
  const std::uint32_t database = kFirstDatabase + ++copies_;
  Json fields = layout(fmt::format("restored{}", database), 2);
  fields["database"] = database;
  ask("keyspace/create", fields);
  fill(database);
  return fields["name"];
}

bool DrillOperator::is_spare(const std::string& node) {
  const model::Configuration& members =
      world_.machine(node).node()->store()->find(model::kMetaShard)->protocol().configuration();
  const auto staying = std::ranges::count_if(members.voters, [&](const model::Member& voter) {
    return voter.name != node && !world_.is_absent(voter.name);
  });
  return !members.is_joint() && 2 * static_cast<std::size_t>(staying) > members.voters.size();
}

void DrillOperator::lose(const std::string& node) {
  lost_.push_back(world_.machine(node).node()->id());
  members_to_remove_.push_back(node);
  world_.shard_inspector().write_off(lost_.back());
  world_.note("drill: " + node + " is lost");
  world_.remove_machine(node);
}

void DrillOperator::remove_lost_nodes() {
  for (const std::string& name : std::exchange(members_to_remove_, {})) {
    // It is refused until the node has been silent for long.
    for (Operator::Answer answer; answer.status != kDrillOk && answer.status != kDrillNotFound &&
                                  is_in_time(name + " is not removed: " + answer.body);) {
      world_.run_for(base::Duration::seconds(answer.status == 0 ? 0 : 3));
      answer = ask("member/remove", {{"name", name}});
    }
  }
}

bool DrillOperator::is_on_lost_node(const std::string& key) {
  const model::KeyspaceRecord* const record = map().database(keyspace_.database);
  if (record == nullptr || (is_migrating(*record) && !cluster::is_source(record->phase))) {
    return false;  // the meta shard has it
  }
  std::string position;
  codec::append_position(position, record->partition, key);
  const model::ShardRecord* const shard = map().find(record->id, position);
  return shard != nullptr &&
         std::ranges::any_of(shard->replica_nodes, [this](const model::ReplicaNode& each) {
           return std::ranges::count(lost_, each.node) > 0;
         });
}

bool DrillOperator::has_key_on_lost_node() {
  return std::ranges::any_of(drill_keys(),
                             [this](const std::string& key) { return is_on_lost_node(key); });
}

void DrillOperator::check_keys(bool are_all_served) {
  for (const std::string& key : drill_keys()) {
    const auto reply = call(keyspace_.database, {"GET", key},
                            [&] { return !are_all_served && is_on_lost_node(key); });
    if (reply.has_value() && reply->text != key && std::ranges::count(exposed_, key) == 0) {
      world_.fail(fmt::format("I-L4: {} was on a surviving node, and is '{}'", key, reply->text));
    }
  }
}

bool DrillOperator::repair_lost_shard(const std::string& keyspace) {
  const Json lost = view("shard/recover", Json::object()).value("lost", Json::array());
  const auto shard =
      std::ranges::find_if(lost, [&](const Json& each) { return each["keyspace"] == keyspace; });
  if (shard == lost.end()) {
    return false;
  }
  check_keys(/*are_all_served=*/false);
  repair(*shard);
  return true;
}

void DrillOperator::repair(const Json& shard) {
  Json order{{"shards", {shard["id"]}}, {"recover", true}, {"force", true}};
  order["from_store"] = shard["needs_store"];
  if (shard["needs_store"] == true || !shard["copies"].empty()) {
    // A checkpoint may lack any key, and so may a new replica that has only loaded one.
    for (const std::string& key : drill_keys()) {
      if (keyspace_.is_shared && is_on_lost_node(key)) {
        exposed_.push_back(key);
      }
    }
    const Operator::Answer answer = ask("shard/recover", order);
    if (answer.status == kDrillOk) {
      world_.mark("drill_recovered");
    }
    if (!answer.body.contains("keyspace replace")) {
      return;
    }
  }
  remove_lost_nodes();
  // The keyspace may have got more replicas than the copy has.
  const Json request{{"name", keyspace_.name}, {"with", create_copy()}, {"confirm", true}};
  if (ask("keyspace/replace", request).status == kDrillOk) {
    world_.mark("drill_replaced");
  }
}

}  // namespace ostraka::sim::internal
