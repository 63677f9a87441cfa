#include "cluster/agent/recovery_responder.h"

#include "cluster/json_fields.h"
#include "cluster/json_text.h"
#include "model/replication_descriptor.h"
#include "protocol/core/membership.h"
#include "replication/replica_store/recovery/keyspace_shard_salvage.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

namespace ostraka::cluster {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::size_t kStalledListedMax = 256;

std::vector<std::uint32_t> ids_of(const std::vector<model::Member>& members) {
  std::vector<std::uint32_t> ids;
  ids.reserve(members.size());
  for (const model::Member& member : members) {
    ids.push_back(member.id.value());
  }
  return ids;
}

// Only a voter detects that its leader is gone. Other replicas may name a dead leader forever.
bool knows_live_leader(const replica::Replica& replica, model::NodeId self) {
  return !replica.leader().is_none() &&
         protocol::find_member(replica.protocol().configuration().voters, self) != nullptr;
}

// Lists the recoveries that wait for a table, and lets the requested ones skip it.
Json stalled_recoveries_of(store::Store& store, const Json& request) {
  const std::vector<std::uint64_t> skipping = number_list_field(request, "skip_unreadable");
  Json rows = Json::array();
  for (const auto& [shard, error] : store.stalled_recoveries()) {
    const bool lacks_table = error.code == base::ErrorCode::object_damaged;
    if (lacks_table && std::ranges::count(skipping, shard.value()) != 0) {
      store.skip_unreadable_writes(shard);
    }
    if (rows.size() < kStalledListedMax) {
      rows.push_back(
          {{"id", shard.value()}, {"problem", error.to_string()}, {"lacks_table", lacks_table}});
    }
  }
  return rows;
}

}  // namespace

void RecoveryResponder::answer(const std::string& body, OnReply on_reply) {
  const Json json = Json::parse(body, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) {
    on_reply(base::fail(base::ErrorCode::malformed, "replica inspection request"));
    return;
  }
  if (const std::uint64_t successor = number_field_or_zero(json, "successor"); successor != 0) {
    recover_locally(number_field_or_zero(json, "shard"), successor, std::move(on_reply));
    return;
  }
  struct Answer {
    Json replicas = Json::array();
    std::size_t waiting = 1;
    OnReply on_reply;
  };
  auto answer = std::make_shared<Answer>();
  answer->on_reply = std::move(on_reply);
  const auto count_down = [answer,
                           stalled = std::make_shared<Json>(stalled_recoveries_of(store_, json))] {
    if (--answer->waiting == 0) {
      answer->on_reply(
          to_text(Json{{"copies", std::move(answer->replicas)}, {"waiting", *stalled}}));
    }
  };
  for (const std::uint64_t id : number_list_field(json, "shards")) {
    replica::Replica* replica = store_.find(model::ShardId(id));
    // A salvaged replica may overlap live shards; only ReplicaAdoption checks that.
    if (replica == nullptr || id == model::kMetaShard.value() ||
        store::is_salvaged(replica->state_machine())) {
      continue;
    }
    const model::Configuration& members = replica->protocol().configuration();
    Json copy{{"shard", id},
              {"led", knows_live_leader(*replica, self_)},
              {"voters", ids_of(members.voters)},
              {"outgoing", ids_of(members.voters_outgoing)}};
    ++answer->waiting;
    store_.examine_replica(model::ShardId(id),
                           [answer, count_down, row = std::move(copy)](
                               const base::Result<store::ReplicaProgress>& state) mutable {
                             if (state.has_value()) {
                               row["last_term"] = state->last_term.value();
                               row["last"] = state->last.value();
                               row["applied"] = state->applied.value();
                               row["written"] = static_cast<std::uint64_t>(
                                   std::max<std::int64_t>(state->written.as_milliseconds(), 0));
                               answer->replicas.push_back(std::move(row));
                             }
                             count_down();
                           });
  }
  count_down();
}

void RecoveryResponder::recover_locally(std::uint64_t shard, std::uint64_t successor,
                                        OnReply on_reply) {
  const replica::Replica* replica = store_.find(model::ShardId(shard));
  if (store_.find(model::ShardId(successor)) != nullptr) {
    on_reply(std::string("{}"));
    return;
  }
  // A backup that is not in sync follows its last primary forever.
  if (replica != nullptr && knows_live_leader(*replica, self_) &&
      model::descriptor_of(model::ShardId(shard)).uses_consensus_engine) {
    // Other members have returned. They delete their replicas once they read the directory.
    on_reply(base::fail(base::ErrorCode::busy, "the old group has a leader"));
    return;
  }
  const std::vector<model::Member>& members = store_.members();
  const auto self = std::ranges::find(members, self_, &model::Member::id);
  if (self == members.end()) {
    on_reply(base::fail(base::ErrorCode::not_found, "this node does not know itself yet"));
    return;
  }
  store_.recover_as(
      model::ShardId(shard), model::ShardId(successor),
      {.id = self->id, .incarnation = self->incarnation, .name = {}, .peer_address = {}},
      [done = std::move(on_reply)](base::Status status) mutable {
        done(status.has_value() ? base::Result<std::string>("{}")
                                : std::unexpected(std::move(status).error()));
      });
}

}  // namespace ostraka::cluster
