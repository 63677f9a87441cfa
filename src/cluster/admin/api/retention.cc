#include "cluster/admin/api/retention.h"

#include "cluster/directory/change_stream_definition.h"
#include "codec/changes/change_log.h"
#include "codec/txn/mvcc.h"
#include "codec/txn/read_steps.h"
#include "port/task/combine.h"
#include "routing/router/shard_client.h"

#include <algorithm>
#include <functional>
#include <optional>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;

constexpr base::Duration kInForceLimit = base::Duration::seconds(3);
constexpr base::Duration kShowLimit = base::Duration::seconds(1);
constexpr base::Duration kAskShardsAgain = base::Duration::milliseconds(20);
// The meta shard has one history retention for all its databases.
constexpr model::KeyspaceId kOfMetaShard{1};

struct StatusPoll {
  codec::OpCode code;
  // Called for each request, because a database may be resharded meanwhile.
  std::function<model::KeyspaceId()> keyspace;
  // Returns the shard's upper bound if this status shows the setting.
  std::function<std::optional<std::string>(base::ByteView status)> check;
};

model::KeyspaceId serving_keyspace(router::Router& router, const model::KeyspaceRecord& record) {
  const auto database = router.database(record.database);
  const bool follows = record.database < router::kDefaultDatabases ||
                       (database.has_value() && database->origin == origin_of(record));
  return follows ? database->keyspace : record.id;
}

// Asks one shard at a time, until it has the setting. Returns false at the deadline.
port::Task<bool> all_shards_agree(router::Router* router, StatusPoll poll, base::Instant deadline) {
  const auto encode = [&poll](model::KeyspaceId, base::ByteView position) {
    return codec::Operation{.code = poll.code, .keyspace = poll.keyspace(), .key = position};
  };
  const auto read = [&poll](model::KeyspaceId, base::ByteView status) {
    const std::optional<std::string> upper = poll.check(status);
    return upper.has_value() ? router::ShardReply{.upper = *upper}
                             : router::ShardReply{.repeats_because = "lacks the setting"};
  };
  const router::Broadcast broadcast{.keyspaces = {poll.keyspace()},
                                    .encode = encode,
                                    .read = read,
                                    .call_timeout = kInForceLimit};
  const auto ask_all = [&] { return router::ShardClient(*router).call_all(broadcast); };
  const port::RetryPolicy policy{.on = port::RetryOn::any_error, .pause = kAskShardsAgain};
  co_return (co_await port::until(deadline, port::retry(policy, ask_all))).has_value();
}

}  // namespace

port::Task<base::Status> write_unsharded_retention(RequestContext* context,
                                                   const KeyspaceRequest* request,
                                                   model::KeyspaceRecord record,
                                                   base::Instant deadline) {
  OSTRAKA_ASSERT(record.database < router::kDefaultDatabases, "the meta shard has the database");
  const auto write = [&](const codec::Operation& operation) {
    return router::ShardClient(context->parts().router)
        .call(operation, std::min(deadline, context->now() + kInForceLimit));
  };
  if (request->sets("history_ms")) {
    const codec::SetRetentionStep step{
        .keyspace = kOfMetaShard, .retention_ms = static_cast<std::int64_t>(record.history_ms)};
    OSTRAKA_CO_TRY(co_await write(step.encode()));
  }
  if (request->sets("changes_ms")) {
    const codec::RetainChangesStep step{
        .keyspace = cluster::unsharded_keyspace_of(record.database),
        .retention_ms = static_cast<std::int64_t>(record.changes_ms)};
    OSTRAKA_CO_TRY(co_await write(step.encode()));
  }
  co_return {};
}

port::Task<> await_history(RequestContext* context, const KeyspaceRequest* request,
                           KeyspacePlan* plan, base::Instant deadline) {
  router::Router& router = context->parts().router;
  const auto retention_ms = static_cast<std::int64_t>(plan->record.history_ms);
  const bool is_unsharded = plan->record.partition == model::Partition::unsharded;
  const bool is_set = request->sets("history_ms");
  const bool stays_off = !is_set && retention_ms == 0;
  if (is_unsharded ? request->reshards() : stays_off) {
    co_return;
  }
  std::int64_t since_ms = 0;
  const auto check = [&](base::ByteView results) -> std::optional<std::string> {
    const std::optional<codec::MvccStatus> status = codec::read_mvcc_status(results);
    if (!status.has_value() || status->retention_ms != retention_ms) {
      return std::nullopt;
    }
    // An idle shard still holds old versions that its next write will drop.
    const std::int64_t oldest_ms = router.log_time_now().as_milliseconds() - retention_ms;
    since_ms = std::max({since_ms, status->since / codec::kTimestampsPerMs, oldest_ms});
    return status->upper;
  };
  const auto keyspace = [&] {
    return is_unsharded ? kOfMetaShard : serving_keyspace(router, plan->record);
  };
  const StatusPoll poll{.code = codec::OpCode::mvcc_status, .keyspace = keyspace, .check = check};
  deadline =
      std::min(deadline, context->now() + (is_set || is_unsharded ? kInForceLimit : kShowLimit));
  bool is_in_force = true;
  if (!stays_off) {  // otherwise the cluster version may lack the query
    is_in_force = co_await all_shards_agree(&router, poll, deadline);
  }
  plan->view["history_ms"] = retention_ms;
  plan->view["history_in_force"] = is_in_force;
  plan->view["history_since_ms"] = is_in_force && retention_ms != 0 ? Json(since_ms) : Json();
}

port::Task<> await_change_stream(RequestContext* context, const KeyspaceRequest* request,
                                 KeyspacePlan* plan, base::Instant deadline) {
  router::Router& router = context->parts().router;
  const bool is_set = request->sets("changes_ms");
  std::optional<std::int64_t> retention_ms;  // none: whatever the meta shard has
  if (is_set || plan->record.partition != model::Partition::unsharded) {
    retention_ms = static_cast<std::int64_t>(plan->record.changes_ms);
  }
  // An order to reshard is answered before the database is in its new place.
  if (request->reshards() || (!is_set && retention_ms == 0) ||
      context->version() < model::kClusterVersionChangeStreams) {
    co_return;
  }
  codec::Timestamp complete_after = 0;
  const auto check = [&](base::ByteView results) -> std::optional<std::string> {
    const std::optional<codec::ChangeLogStatus> status = codec::read_change_log_status(results);
    if (!status.has_value() || status->setting_ms != retention_ms.value_or(status->setting_ms)) {
      return std::nullopt;
    }
    retention_ms = status->setting_ms;
    complete_after = std::max(complete_after, status->complete_after);
    return status->upper;
  };
  const StatusPoll poll{.code = codec::OpCode::change_log_status,
                        .keyspace = [&] { return serving_keyspace(router, plan->record); },
                        .check = check};
  deadline = std::min(deadline, context->now() + (is_set ? kInForceLimit : kShowLimit));
  const bool is_in_force = co_await all_shards_agree(&router, poll, deadline);
  if (const std::int64_t ms = retention_ms.value_or(0); is_set || ms != 0) {
    const std::int64_t since_ms = complete_after / codec::kTimestampsPerMs;
    plan->view["changes_ms"] = ms;
    plan->view["changes_in_force"] = is_in_force;
    plan->view["changes_since_ms"] = is_in_force && ms != 0 ? Json(since_ms) : Json();
  }
}

}  // namespace ostraka::admin
