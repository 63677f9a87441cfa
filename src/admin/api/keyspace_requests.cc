#include "admin/api/keyspace_requests.h"

#include "admin/views/keyspace_view.h"
#include "admin/views/node_view.h"
#include "cluster/directory/primary_backup_shards.h"
#include "cluster/directory/replication_definition.h"
#include "cluster/json_text.h"
#include "cluster/membership/members.h"
#include "model/replication_descriptor.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;

// With the time for its write, a request ends before the client stops waiting. Else it could take
// effect behind a later command that was meant to undo it.
constexpr base::Duration kAttemptsLimit = base::Duration::seconds(5);
constexpr base::Duration kLeadersLook = base::Duration::milliseconds(20);
constexpr base::Duration kLeadersLimit = base::Duration::seconds(5);

const model::KeyspaceRecord* find_keyspace(const model::Directory& directory,
                                           std::string_view name) {
  const std::optional<std::uint32_t> number = first_database_named(directory, std::string(name));
  const auto at = std::ranges::find_if(directory.keyspaces, [&](const model::KeyspaceRecord& each) {
    return number.has_value() ? each.database == *number : each.name == name;
  });
  return at == directory.keyspaces.end() ? nullptr : &*at;
}

std::string name_in(const std::string& body) {
  const Json json = Json::parse(body, nullptr, /*allow_exceptions=*/false);
  const auto at = json.is_object() ? json.find("name") : json.end();
  return json.is_object() && at != json.end() && at->is_string() ? at->get<std::string>()
                                                                 : std::string();
}

// What is given replaces what was. False when it is no object of strings.
bool read_texts(const Json& json, const char* key, std::map<std::string, std::string>& out) {
  const auto given = json.find(key);
  if (given == json.end()) {
    return true;
  }
  if (!given->is_object()) {
    return false;
  }
  out.clear();
  for (const auto& [name, value] : given->items()) {
    if (name.empty() || !value.is_string()) {
      return false;
    }
    out[name] = value.get<std::string>();
  }
  return true;
}

std::unexpected<base::Error> no_such(const char* what, const std::string& name) {
  return base::fail(base::ErrorCode::not_found, fmt::format("no {} is named '{}'", what, name));
}

}  // namespace

KeyspaceRequests::KeyspaceRequests(const Parts& parts)
    : parts_(parts), timer_(parts_.executor.make_timer([this] { await_leaders(); })) {}

void KeyspaceRequests::handle(const std::string& what, const std::string& body, OnReply on_reply) {
  static const std::map<std::string_view, Handler> kHandlers{
      {"keyspaces", &KeyspaceRequests::list_keyspaces},
      {"shards", &KeyspaceRequests::list_shards},
      {"nodes", &KeyspaceRequests::list_nodes},
      {"keyspace/create", &KeyspaceRequests::create},
      {"keyspace/drop", &KeyspaceRequests::drop},
      {"keyspace/show", &KeyspaceRequests::show},
      {"keyspace/alter", &KeyspaceRequests::alter},
      {"node/change", &KeyspaceRequests::change_node},
      {"shard/split", &KeyspaceRequests::split},
      {"shard/merge", &KeyspaceRequests::merge},
      {"shard/move", &KeyspaceRequests::move},
      {"shard/transfer", &KeyspaceRequests::transfer},
      {"shard/unpin", &KeyspaceRequests::unpin},
      {"shard/recover", &KeyspaceRequests::recover},
  };
  const auto handler = kHandlers.find(what);
  if (handler == kHandlers.end()) {
    on_reply(base::fail(base::ErrorCode::unsupported, "'" + what + "' of a later version"));
    return;
  }
  attempt(handler->second, body, std::move(on_reply));
}

// The directory may change between reading and writing: nodes say there where they are, and the
// controller corrects it.
void KeyspaceRequests::attempt(Handler handler, const std::string& body, OnReply on_reply) {
  attempt_until(parts_.executor.now() + kAttemptsLimit, handler, body, std::move(on_reply));
}

void KeyspaceRequests::attempt_until(base::Instant deadline, Handler handler,
                                     const std::string& body, OnReply on_reply) {
  auto done = [this, alive = std::weak_ptr<bool>(alive_), deadline, handler, body,
               reply = std::move(on_reply)](base::Result<std::string> answer) mutable {
    const bool stale = !answer.has_value() && answer.error().code == base::ErrorCode::stale_epoch;
    if (stale && !alive.expired() && parts_.executor.now() < deadline) {
      attempt_until(deadline, handler, body, std::move(reply));
    } else {
      reply(std::move(answer));
    }
  };
  parts_.directory.read(
      [this, alive = std::weak_ptr<bool>(alive_), deadline, handler, body,
       reply = std::move(done)](base::Result<cluster::ReadDirectory> now) mutable {
        if (!now.has_value()) {
          reply(std::unexpected(std::move(now).error()));
        } else if (alive.expired()) {
          reply(base::fail(base::ErrorCode::shutting_down));
        } else if (parts_.executor.now() >= deadline) {
          reply(base::fail(base::ErrorCode::busy, "the directory is slow or changes too often"));
        } else {
          (this->*handler)(body, *std::move(now), std::move(reply));
        }
      });
}

std::string KeyspaceRequests::name_of(model::NodeId node) const {
  const std::vector<model::Member>& members = parts_.store.members();
  const auto at = std::ranges::find(members, node, &model::Member::id);
  return at == members.end() ? fmt::format("node {}", node.value()) : at->name;
}

// Older members could not read the record.
base::Status KeyspaceRequests::fit_to_version(model::KeyspaceRecord& keyspace, bool is_new) const {
  const replica::Replica* home = parts_.store.find(model::kHomeShard);
  OSTRAKA_TRY(cluster::check_served(keyspace.replication, home->cluster_version()));
  OSTRAKA_TRY(cluster::settle_pipeline_order(keyspace, home->cluster_version(), is_new));
  if (keyspace.commit_wait_ms != 0 &&
      home->cluster_version() < model::kClusterVersionTransactions) {
    return base::fail(base::ErrorCode::unsupported,
                      "a commit wait needs cluster version 3: every node must run a program that "
                      "knows it, see --raise-version-after");
  }
  return keyspace.reads == model::ReadSpread::near ||
                 home->cluster_version() >= model::kClusterVersionRecovery
             ? base::Status()
             : base::fail(base::ErrorCode::unsupported,
                          "reads are spread from cluster version 3 on: every node must run a "
                          "program that knows it, see --raise-version-after");
}

void KeyspaceRequests::create(const std::string& body, cluster::ReadDirectory now,
                              OnReply on_reply) {
  auto definition = cluster::parse_keyspace(body, parts_.store.members().size());
  if (!definition.has_value()) {
    on_reply(std::unexpected(definition.error()));
    return;
  }
  if (const base::Status known = fit_to_version(definition->record, /*is_new=*/true);
      !known.has_value()) {
    on_reply(std::unexpected(known.error()));
    return;
  }
  for (const model::KeyspaceRecord& other : now.directory.keyspaces) {
    if (other.name == definition->record.name || other.database == definition->record.database) {
      on_reply(base::fail(base::ErrorCode::already_exists,
                          fmt::format("keyspace '{}' has this name or database number: it is "
                                      "database {}",
                                      other.name, other.database)));
      return;
    }
  }
  if (!model::descriptor_of(definition->record.replication).has_shards) {
    create_on_ring(definition->record, std::move(now), std::move(on_reply));
    return;
  }
  const auto founders = parts_.controller.choose_founders(now.directory, definition->record,
                                                          definition->cuts.size() + 1);
  if (!founders.has_value()) {
    on_reply(std::unexpected(founders.error()));
    return;
  }
  if (const base::Status enough =
          cluster::check_founders(definition->record, founders->front().size());
      !enough.has_value()) {
    on_reply(std::unexpected(enough.error()));
    return;
  }
  const cluster::NewKeyspace added = cluster::add_keyspace(now.directory, *definition, *founders);
  cluster::DirectoryChange change;
  change.put(added.record);
  Beginning beginning{.shards = {},
                      .deadline = parts_.executor.now() + kLeadersLimit,
                      .answer = cluster::to_text(Json{{"name", added.record.name},
                                                      {"database", added.record.database},
                                                      {"partition", partition_text(added.record)},
                                                      {"replicas", founders->front().size()},
                                                      {"shards", added.shards.size()},
                                                      {"history_ms", added.record.history_ms}}),
                      .on_reply = std::move(on_reply)};
  for (const model::ShardRecord& shard : added.shards) {
    change.put(shard);
    beginning.shards.push_back(shard.id);
  }
  write_and_await(change, now, std::move(beginning));
}

void KeyspaceRequests::create_on_ring(model::KeyspaceRecord record, cluster::ReadDirectory now,
                                      OnReply on_reply) {
  const base::Result<std::size_t> copies = parts_.rings.found(record, now.directory);
  if (!copies.has_value()) {
    on_reply(std::unexpected(copies.error()));
    return;
  }
  cluster::DirectoryChange change;
  change.put(record);
  write_and_await(change, now,
                  {.shards = {},
                   .deadline = parts_.executor.now() + kLeadersLimit,
                   .answer = cluster::to_text(Json{{"name", record.name},
                                                   {"database", record.database},
                                                   {"partition", partition_text(record)},
                                                   {"replicas", *copies},
                                                   {"shards", 0},
                                                   {"history_ms", 0}}),
                   .on_reply = std::move(on_reply),
                   .on_ring = record.id});
}

void KeyspaceRequests::write_and_await(const cluster::DirectoryChange& change,
                                       const cluster::ReadDirectory& now, Beginning beginning) {
  parts_.directory.change(now, change,
                          [this, alive = std::weak_ptr<bool>(alive_),
                           waiting = std::move(beginning)](base::Status status) mutable {
                            if (!status.has_value() || alive.expired()) {
                              waiting.on_reply(status.has_value()
                                                   ? base::Result<std::string>(waiting.answer)
                                                   : std::unexpected(std::move(status).error()));
                              return;
                            }
                            beginning_.push_back(std::move(waiting));
                            await_leaders();
                          });
}

// The answer comes when clients can use it.
void KeyspaceRequests::await_leaders() {
  const base::Instant now = parts_.executor.now();
  std::vector<Beginning> done;
  for (std::size_t i = 0; i < beginning_.size();) {
    const bool begun = std::ranges::all_of(beginning_[i].shards, [this](model::ShardId shard) {
      return !parts_.reports.leader_of(shard).is_none();
    });
    const model::KeyspaceId on_ring = beginning_[i].on_ring;
    if ((begun && (on_ring.is_none() || parts_.rings.is_known_to_all(on_ring))) ||
        now >= beginning_[i].deadline) {
      done.push_back(std::move(beginning_[i]));
      beginning_.erase(beginning_.begin() + static_cast<std::ptrdiff_t>(i));
    } else {
      ++i;
    }
  }
  if (!beginning_.empty()) {
    timer_->arm(now + kLeadersLook);
  }
  for (Beginning& each : done) {
    each.on_reply(std::move(each.answer));
  }
}

void KeyspaceRequests::drop(const std::string& body, cluster::ReadDirectory now, OnReply on_reply) {
  const std::string name = name_in(body);
  if (const auto number = first_database_named(now.directory, name); number.has_value()) {
    on_reply(
        base::fail(base::ErrorCode::invalid_argument,
                   fmt::format("database {0} is always there: FLUSHDB empties it, and 'ostraka "
                               "keyspace alter {0} --partition whole' ends its shards",
                               *number)));
    return;
  }
  const model::KeyspaceRecord* keyspace = find_keyspace(now.directory, name);
  if (keyspace == nullptr) {
    on_reply(no_such("keyspace", name));
    return;
  }
  cluster::DirectoryChange change;
  change.remove(keyspace->id);
  std::size_t shards = 0;
  for (const model::ShardRecord& shard : now.directory.shards) {
    if (shard.bounds.keyspace == keyspace->id) {
      change.remove(shard.id);
      ++shards;
    }
  }
  parts_.directory.change(
      now, change, [name, shards, done = std::move(on_reply)](base::Status status) mutable {
        done(status.has_value() ? base::Result<std::string>(
                                      cluster::to_text(Json{{"dropped", name}, {"shards", shards}}))
                                : std::unexpected(std::move(status).error()));
      });
}

void KeyspaceRequests::show(const std::string& body, cluster::ReadDirectory now, OnReply on_reply) {
  const std::string name = name_in(body);
  const model::KeyspaceRecord* keyspace = find_keyspace(now.directory, name);
  if (keyspace == nullptr) {
    const std::optional<std::uint32_t> number = first_database_named(now.directory, name);
    on_reply(number.has_value()
                 ? base::Result<std::string>(cluster::to_text(view_of_whole(*number)))
                 : no_such("keyspace", name));
    return;
  }
  Json view = view_of(*keyspace, now.directory, parts_.reports.heard(),
                      parts_.controller.picture_of(now.directory),
                      [this](model::NodeId node) { return name_of(node); });
  parts_.rings.add_to_keyspace(*keyspace, view);
  on_reply(cluster::to_text(view));
}

// The answer is the keyspace as it is now, and what of it cannot be had with the nodes there are.
void KeyspaceRequests::alter(const std::string& body, cluster::ReadDirectory now,
                             OnReply on_reply) {
  const std::string name = name_in(body);
  const std::optional<std::uint32_t> number = first_database_named(now.directory, name);
  if (number.has_value() &&
      Json::parse(body, nullptr, /*allow_exceptions=*/false).contains("partition")) {
    place(body, *number, std::move(now), std::move(on_reply));
    return;
  }
  const model::KeyspaceRecord* const found = find_keyspace(now.directory, name);
  if (found == nullptr) {
    on_reply(number.has_value()
                 ? base::fail(base::ErrorCode::invalid_argument,
                              fmt::format("database {} is whole, and lies on every node: cut it "
                                          "with 'partition' range or slots",
                                          *number))
                 : no_such("keyspace", name));
    return;
  }
  const auto keyspace =
      std::ranges::find(now.directory.keyspaces, found->id, &model::KeyspaceRecord::id);
  base::Result<model::KeyspaceRecord> altered = cluster::alter_keyspace(body, *keyspace);
  if (!altered.has_value()) {
    on_reply(std::unexpected(std::move(altered).error()));
    return;
  }
  if (const base::Status known = fit_to_version(*altered, /*is_new=*/false); !known.has_value()) {
    on_reply(std::unexpected(known.error()));
    return;
  }
  *keyspace = *std::move(altered);
  cluster::DirectoryChange change;
  change.put(*keyspace);
  Json answer = definition_of(*keyspace);
  answer["shortcomings"] = shortcomings_of(*keyspace, parts_.controller.picture_of(now.directory),
                                           [this](model::NodeId node) { return name_of(node); });
  parts_.directory.change(
      now, change,
      [text = cluster::to_text(answer), done = std::move(on_reply)](base::Status status) mutable {
        done(status.has_value() ? base::Result<std::string>(std::move(text))
                                : std::unexpected(std::move(status).error()));
      });
}

// {"name":NODE, "labels":{…}, "draining":BOOL}: what is given replaces what was.
void KeyspaceRequests::change_node(const std::string& body, cluster::ReadDirectory now,
                                   OnReply on_reply) {
  const std::string name = name_in(body);
  const std::vector<model::Member>& members = parts_.store.members();
  const auto member = std::ranges::find(members, name, &model::Member::name);
  if (name.empty() || member == members.end()) {
    on_reply(no_such("node", name));
    return;
  }
  model::NodeRecord record;
  record.id = member->id;
  if (const auto known = std::ranges::find(now.directory.nodes, member->id, &model::NodeRecord::id);
      known != now.directory.nodes.end()) {
    record = *known;
  }
  const Json json = Json::parse(body, nullptr, /*allow_exceptions=*/false);
  if (!read_texts(json, "labels", record.labels) ||
      !read_texts(json, "redis_cluster", record.cluster_addresses)) {
    on_reply(base::fail(base::ErrorCode::invalid_argument,
                        "'labels' and 'redis_cluster' must be objects of strings"));
    return;
  }
  if (const auto capacity = cluster::capacity_in(record.labels); !capacity.has_value()) {
    on_reply(std::unexpected(capacity.error()));
    return;
  }
  if (const auto draining = json.find("draining"); draining != json.end()) {
    if (!draining->is_boolean()) {
      on_reply(base::fail(base::ErrorCode::invalid_argument, "'draining' must be true or false"));
      return;
    }
    record.draining = draining->get<bool>();
  }
  cluster::DirectoryChange change;
  change.put(record);
  const std::string answer = cluster::to_text(
      Json{{"name", name}, {"labels", record.labels}, {"draining", record.draining}});
  parts_.directory.change(now, change,
                          [answer, done = std::move(on_reply)](base::Status status) mutable {
                            done(status.has_value() ? base::Result<std::string>(answer)
                                                    : std::unexpected(std::move(status).error()));
                          });
}

void KeyspaceRequests::list_keyspaces(const std::string& /*body*/, cluster::ReadDirectory now,
                                      OnReply on_reply) {
  Json list = Json::array();
  for (const model::KeyspaceRecord& keyspace : now.directory.keyspaces) {
    std::size_t shards = 0;
    std::size_t led = 0;
    std::uint64_t operations = 0;
    for (const model::ShardRecord& shard : now.directory.shards) {
      if (shard.bounds.keyspace != keyspace.id || shard.expected || shard.merged) {
        continue;
      }
      ++shards;
      if (const cluster::HeardShard* heard = parts_.reports.lately(shard.id)) {
        ++led;
        operations += heard->report.operations;
      }
    }
    Json row = definition_of(keyspace);
    row["shards"] = shards;
    row["led"] = led;
    row["operations"] = operations;
    if (row.contains("move")) {
      row["moving"] =
          fmt::format("to {}: {}", row["move"].value("to", ""), row["move"].value("step", ""));
    }
    list.push_back(std::move(row));
  }
  on_reply(cluster::to_text(Json{{"keyspaces", std::move(list)}}));
}

void KeyspaceRequests::list_nodes(const std::string& /*body*/, cluster::ReadDirectory now,
                                  OnReply on_reply) {
  Json view = view_of_nodes(parts_.store.members(), now.directory,
                            parts_.controller.picture_of(now.directory), parts_.nodes);
  parts_.rings.add_to_nodes(now.directory, view["nodes"]);
  on_reply(cluster::to_text(view));
}

void KeyspaceRequests::stop() {
  timer_->disarm();
  for (Beginning& each : std::exchange(beginning_, {})) {
    each.on_reply(std::move(each.answer));
  }
}

}  // namespace ostraka::admin
