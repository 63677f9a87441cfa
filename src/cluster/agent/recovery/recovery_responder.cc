#include "cluster/agent/recovery/recovery_responder.h"

#include "cluster/agent/recovery/log_tail.h"
#include "cluster/json_fields.h"
#include "cluster/json_text.h"
#include "model/replication_descriptor.h"
#include "port/task/wait.h"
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
// A log-only leader may never be able to hand over.
bool knows_live_leader(const replica::Replica& replica, model::NodeId self) {
  return !replica.leader().is_none() &&
         !(replica.leads() ? replica.is_log_only()
                           : replica.protocol().configuration().is_log_only(replica.leader())) &&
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
    tasks_.spawn(recover_locally(model::ShardId(number_field_or_zero(json, "shard")),
                                 model::ShardId(successor)),
                 std::move(on_reply));
    return;
  }
  if (const model::ShardId shard(number_field_or_zero(json, "log_of")); !shard.is_none()) {
    tasks_.spawn(
        read_log_page(&store_, &log_, shard, model::LogIndex(number_field_or_zero(json, "first"))),
        std::move(on_reply));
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
    if (replica->is_log_only()) {
      copy["log_only"] = true;
      copy["leads"] = replica->leads();
    }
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

port::Task<base::Result<std::string>> RecoveryResponder::recover_locally(model::ShardId shard,
                                                                         model::ShardId successor) {
  if (store_.find(successor) != nullptr) {
    co_return "{}";
  }
  // A long tail may take longer than the controller waits for the reply.
  if (!fetching_.insert(shard).second) {
    co_return base::fail(base::ErrorCode::busy, "its log is being fetched");
  }
  std::vector<port::LogEntry> tail = co_await fetch_log_tail(&store_, admin_, shard);
  fetching_.erase(shard);
  // A backup that is not in sync follows its last primary forever.
  if (const replica::Replica* replica = store_.find(shard);
      replica != nullptr && knows_live_leader(*replica, self_) &&
      model::descriptor_of(shard).uses_consensus_engine) {
    // Other members have returned. They delete their replicas once they read the directory.
    co_return base::fail(base::ErrorCode::busy, "the old group has a leader");
  }
  const std::vector<model::Member>& members = store_.members();
  const auto self = std::ranges::find(members, self_, &model::Member::id);
  if (self == members.end()) {
    co_return base::fail(base::ErrorCode::not_found, "this node does not know itself yet");
  }
  const model::Member alone{
      .id = self->id, .incarnation = self->incarnation, .name = {}, .peer_address = {}};
  OSTRAKA_CO_TRY(co_await port::completion<base::Status>([&](const auto& done) {
    store_.recover_as(shard, successor, alone, done, std::move(tail));
  }));
  co_return "{}";
}

}  // namespace ostraka::cluster
