#include "cluster/admin/api/node_requests.h"

#include "cluster/admin/views/node_view.h"
#include "cluster/directory/etcd_definition.h"
#include "cluster/directory/keyspace_definition.h"
#include "cluster/json_text.h"
#include "cluster/membership/members.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;

// Replaces `out` if the field is present. Returns false if it is not an object of strings.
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

// The first node that announces a URL for the default keyspace creates it, in the same directory
// change. The URL then shows that this has happened, so a keyspace that an operator has dropped
// does not return empty. A standby gets the keyspace from its primary.
bool needs_default_keyspace(const model::Directory& directory, const model::NodeRecord& announced) {
  const auto serves_it = [](const model::NodeRecord& node) {
    return node.etcd_urls.contains(cluster::kDefaultEtcdKeyspace);
  };
  return directory.standby.role == model::ClusterRole::primary && serves_it(announced) &&
         std::ranges::none_of(directory.nodes, serves_it) &&
         std::ranges::find(directory.keyspaces, cluster::kDefaultEtcdKeyspace,
                           &model::KeyspaceRecord::name) == directory.keyspaces.end();
}

// Its replication factor is the usual three. On fewer nodes it starts with fewer replicas, and the
// controller adds the others when nodes join.
base::Status add_default_keyspace(const RequestContext::Parts& parts, model::Directory& directory,
                                  cluster::DirectoryChange& change) {
  const std::string fields =
      cluster::to_text(Json{{"name", cluster::kDefaultEtcdKeyspace}, {"api", "etcd"}});
  OSTRAKA_ASSIGN(cluster::KeyspaceDefinition definition,
                 cluster::parse_keyspace(fields, parts.store.members().size()));
  OSTRAKA_TRY(cluster::assign_database(directory, definition.record));
  OSTRAKA_ASSIGN(const auto members,
                 parts.controller.choose_initial_members(directory, definition.record, 1));
  const cluster::NewKeyspace added = cluster::add_keyspace(directory, definition, members);
  change.put(added.record);
  change.put(added.shards.front());
  return {};
}

base::Status accept_etcd_urls(const RequestContext::Parts& parts, const model::NodeRecord& record,
                              model::Directory& directory, cluster::DirectoryChange& change) {
  if (record.etcd_urls.empty()) {
    return {};
  }
  OSTRAKA_TRY(cluster::check_etcd_version(parts.store.find(model::kMetaShard)->cluster_version()));
  return needs_default_keyspace(directory, record) ? add_default_keyspace(parts, directory, change)
                                                   : base::Status();
}

// Only nodes normally send "redis_cluster". An operator's request is written even if it changes
// nothing, because the write invalidates an earlier change that timed out and could still commit.
bool is_repeated_announcement(const Json& request, const model::NodeRecord& record,
                              const model::Directory& directory) {
  return request.contains("redis_cluster") &&
         std::ranges::find(directory.nodes, record) != directory.nodes.end();
}

}  // namespace

// {"name":NODE, "labels":{…}, "draining":BOOL}: each field present replaces the stored value.
void NodeRequests::change_node(const std::string& body, cluster::ReadDirectory now,
                               OnReply on_reply) {
  const std::string name = name_in(body);
  const std::vector<model::Member>& members = parts_.store.members();
  const auto member = std::ranges::find(members, name, &model::Member::name);
  if (name.empty() || member == members.end()) {
    on_reply(not_found_error("node", name));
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
  if (!read_texts(json, "etcd", record.etcd_urls)) {
    on_reply(base::fail(base::ErrorCode::invalid_argument, "'etcd' must be an object of strings"));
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
  const std::string answer = cluster::to_text(
      Json{{"name", name}, {"labels", record.labels}, {"draining", record.draining}});
  if (is_repeated_announcement(json, record, now.directory)) {
    on_reply(answer);
    return;
  }
  cluster::DirectoryChange change;
  if (base::Status accepted = accept_etcd_urls(parts_, record, now.directory, change);
      !accepted.has_value()) {
    on_reply(std::unexpected(std::move(accepted).error()));
    return;
  }
  change.put(record);
  parts_.directory.change(now, change,
                          [answer, done = std::move(on_reply)](base::Status status) mutable {
                            done(status.has_value() ? base::Result<std::string>(answer)
                                                    : std::unexpected(std::move(status).error()));
                          });
}

void NodeRequests::list_nodes(const std::string& /*body*/, cluster::ReadDirectory now,
                              OnReply on_reply) {
  Json view = view_of_nodes(parts_.store.members(), now.directory,
                            parts_.controller.cluster_info_of(now.directory), parts_.nodes);
  for (const model::Member& member : parts_.store.members()) {
    if (parts_.controller.is_cut_off_from(member.id)) {
      view["shortcomings"].push_back(member.name +
                                     " answers other nodes, but not the leader of databases 0 to "
                                     "15: check the link");
    }
  }
  parts_.rings.add_to_nodes(now.directory, view["nodes"]);
  on_reply(cluster::to_text(view));
}

}  // namespace ostraka::admin
