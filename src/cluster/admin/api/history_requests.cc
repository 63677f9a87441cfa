#include "cluster/admin/api/history_requests.h"

#include "cluster/admin/api/standby_guard.h"
#include "cluster/directory/keyspace_definition.h"
#include "cluster/json_text.h"
#include "codec/command/operation.h"
#include "codec/txn/mvcc.h"
#include "codec/txn/read_steps.h"

#include <algorithm>
#include <utility>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;

// A new keyspace may already have waited five seconds for leaders, and the whole request has ten.
constexpr base::Duration kInForceLimit = base::Duration::seconds(3);
constexpr base::Duration kShowLimit = base::Duration::seconds(1);
constexpr model::KeyspaceId kOfMetaShard{1};

// Accepts "0" to "15".
std::optional<std::uint32_t> unsharded_database_named(const Json& name) {
  for (std::uint32_t number = 0; number < router::kDefaultDatabases; ++number) {
    if (name == std::to_string(number)) {
      return number;
    }
  }
  return std::nullopt;
}

}  // namespace

struct HistoryRequests::Request {
  std::string what;
  std::string body;
  Json fields;
  OnReply on_reply;

  [[nodiscard]] bool changes() const { return what != "keyspace/show"; }
  [[nodiscard]] bool sets_history() const { return changes() && fields.contains("history_ms"); }
};

struct HistoryRequests::Survey {
  Json answer;
  OnReply on_reply;
  base::Instant deadline;
  model::KeyspaceId keyspace = {};
  std::int64_t since_ms = 0;

  [[nodiscard]] std::int64_t retention_ms() const {
    return answer.value("history_ms", std::int64_t{0});
  }
  void end(bool is_in_force) {
    answer["history_in_force"] = is_in_force;
    answer["history_since_ms"] = is_in_force && retention_ms() != 0 ? Json(since_ms) : Json();
    on_reply(cluster::to_text(answer));
  }
};

HistoryRequests::HistoryRequests(const Parts& parts)
    : parts_(parts), poller_(parts.executor, parts.router) {}

void HistoryRequests::handle(const std::string& what, const std::string& body, OnReply on_reply) {
  const bool is_of_one =
      what == "keyspace/create" || what == "keyspace/alter" || what == "keyspace/show";
  Json fields = is_of_one ? Json::parse(body, nullptr, /*allow_exceptions=*/false) : Json();
  if (!fields.is_object()) {
    parts_.others.handle(what, body, std::move(on_reply));
    return;
  }
  Request request{what, body, std::move(fields), std::move(on_reply)};
  if (const base::Status known = check_version(request); !known.has_value()) {
    request.on_reply(std::unexpected(known.error()));
    return;
  }
  const bool is_of_history_alone =
      !request.changes() || (request.sets_history() && request.fields.size() == 2);
  if (what == "keyspace/create" || !is_of_history_alone ||
      !unsharded_database_named(request.fields["name"]).has_value()) {
    forward(std::move(request));
    return;
  }
  parts_.directory.read([this, alive = std::weak_ptr<bool>(alive_), asked = std::move(request)](
                            const base::Result<cluster::ReadDirectory>& now) mutable {
    if (!now.has_value()) {
      asked.on_reply(std::unexpected(now.error()));
    } else if (!alive.expired()) {
      take(std::move(asked), now->directory);
    }
  });
}

// Older members could decode neither the directory record nor the log entry.
base::Status HistoryRequests::check_version(const Request& request) const {
  if (!request.sets_history() ||
      parts_.store.find(model::kMetaShard)->cluster_version() >= model::kClusterVersionMvcc) {
    return {};
  }
  return base::fail(base::ErrorCode::unsupported,
                    "history retention needs cluster version 3: upgrade every node, and see "
                    "--raise-version-after");
}

void HistoryRequests::take(Request request, const model::Directory& directory) {
  const Json& name = request.fields["name"];
  const bool is_sharded =
      std::ranges::any_of(directory.keyspaces, [&name](const model::KeyspaceRecord& keyspace) {
        return name == keyspace.name || name == std::to_string(keyspace.database);
      });
  if (is_sharded) {
    forward(std::move(request));
  } else if (const base::Status allowed = check_may_alter_unsharded(directory);
             request.changes() && !allowed.has_value()) {
    request.on_reply(std::unexpected(allowed.error()));
  } else {
    answer_of_meta_shard(std::move(request));
  }
}

void HistoryRequests::forward(Request request) {
  parts_.others.handle(
      request.what, request.body,
      [this, alive = std::weak_ptr<bool>(alive_), is_named = request.sets_history(),
       done = std::move(request.on_reply)](base::Result<std::string> text) mutable {
        Json answer =
            text.has_value() ? Json::parse(*text, nullptr, /*allow_exceptions=*/false) : Json();
        if (alive.expired() || !answer.is_object() || !answer.contains("history_ms") ||
            (!is_named && answer["history_ms"] == 0)) {
          done(std::move(text));
          return;
        }
        poller_.poll(poll_for(
            Survey{.answer = std::move(answer),
                   .on_reply = std::move(done),
                   .deadline = parts_.executor.now() + (is_named ? kInForceLimit : kShowLimit)}));
      });
}

void HistoryRequests::answer_of_meta_shard(Request request) {
  const kv::StateMachine& meta_shard = parts_.store.find(model::kMetaShard)->state_machine();
  const base::Result<std::uint64_t> retention_ms = cluster::parse_history_setting(
      request.changes() ? request.body : "{}", static_cast<std::uint64_t>(meta_shard.history_ms()));
  if (!retention_ms.has_value()) {
    request.on_reply(std::unexpected(retention_ms.error()));
    return;
  }
  const Json& name = request.fields["name"];
  Survey survey{.answer = {{"name", name},
                           {"database", unsharded_database_named(name).value_or(0)},
                           {"partition", "whole"},
                           {"history_ms", *retention_ms}},
                .on_reply = std::move(request.on_reply),
                .deadline = parts_.executor.now() + kInForceLimit,
                .keyspace = kOfMetaShard};
  if (request.changes()) {
    const codec::SetRetentionStep step{.keyspace = kOfMetaShard,
                                       .retention_ms = survey.retention_ms()};
    poller_.set_and_poll(step.encode(), poll_for(std::move(survey)));
  } else if (*retention_ms == 0) {
    survey.end(true);  // also if the cluster version lacks this query
  } else {
    poller_.poll(poll_for(std::move(survey)));
  }
}

ShardPoller::Poll HistoryRequests::poll_for(Survey survey) {
  const auto shared = std::make_shared<Survey>(std::move(survey));
  const auto check = [this, shared](base::ByteView results) -> std::optional<std::string> {
    const std::optional<codec::MvccStatus> status = codec::read_mvcc_status(results);
    if (!status.has_value() || status->retention_ms != shared->retention_ms()) {
      return std::nullopt;
    }
    // An idle shard still holds old versions that its next write will drop.
    const std::int64_t oldest_ms =
        parts_.router.log_time_now().as_milliseconds() - status->retention_ms;
    shared->since_ms =
        std::max({shared->since_ms, status->since / codec::kTimestampsPerMs, oldest_ms});
    return status->upper;
  };
  return {.database = shared->answer.value("database", 0U),
          .keyspace = shared->keyspace,
          .deadline = shared->deadline,
          .status_code = codec::OpCode::mvcc_status,
          .check = check,
          .done = [shared](const base::Result<bool>& is_in_force) {
            is_in_force.has_value() ? shared->end(*is_in_force)
                                    : shared->on_reply(std::unexpected(is_in_force.error()));
          }};
}

}  // namespace ostraka::admin
