#include "cluster/admin/api/change_stream_requests.h"

#include "cluster/admin/api/database_requests.h"
#include "cluster/admin/api/standby_guard.h"
#include "cluster/directory/change_stream_definition.h"
#include "cluster/json_text.h"
#include "codec/changes/change_log.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <optional>
#include <utility>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;

constexpr const char* kChangesField = "changes_ms";
constexpr base::Duration kChangesInForceLimit = base::Duration::seconds(3);
constexpr base::Duration kChangesShowLimit = base::Duration::seconds(1);
// The whole request has ten seconds, of which the wrapped handlers may use eight.
constexpr base::Duration kChangesRequestLimit = base::Duration::seconds(9);

}  // namespace

struct ChangeStreamRequests::Request {
  Json fields;
  OnReply on_reply;
  base::Instant deadline;
  std::optional<std::int64_t> retention_ms = {};  // none: whatever the meta shard has
  bool is_setting = false;
  bool is_unsharded = false;
  Json answer = {};
  codec::Timestamp complete_after = 0;

  void end(bool is_in_force) {
    const std::int64_t ms = retention_ms.value_or(0);
    if (is_setting || ms != 0) {
      const std::int64_t since_ms = complete_after / codec::kTimestampsPerMs;
      answer[kChangesField] = ms;
      answer["changes_in_force"] = is_in_force;
      answer["changes_since_ms"] = is_in_force && ms != 0 ? Json(since_ms) : Json();
    }
    on_reply(cluster::to_text(answer));
  }
};

ChangeStreamRequests::ChangeStreamRequests(const Parts& parts)
    : parts_(parts), poller_(parts.executor, parts.router) {}

void ChangeStreamRequests::handle(const std::string& what, const std::string& body,
                                  OnReply on_reply) {
  const bool changes = what == "keyspace/create" || what == "keyspace/alter";
  Json fields = changes || what == "keyspace/show"
                    ? Json::parse(body, nullptr, /*allow_exceptions=*/false)
                    : Json();
  const bool is_setting = changes && fields.is_object() && fields.contains(kChangesField);
  const base::Status supported =
      cluster::check_change_stream_version(parts_.store.find(model::kMetaShard)->cluster_version());
  if (!supported.has_value() && is_setting) {
    on_reply(std::unexpected(supported.error()));
    return;
  }
  // An order to reshard is answered before the database is in its new place.
  if (!supported.has_value() || !fields.is_object() ||
      (what == "keyspace/alter" && fields.contains("partition"))) {
    parts_.others.handle(what, body, std::move(on_reply));
    return;
  }
  const auto request =
      std::make_shared<Request>(Request{.fields = std::move(fields),
                                        .on_reply = std::move(on_reply),
                                        .deadline = parts_.executor.now() + kChangesRequestLimit,
                                        .is_setting = is_setting});
  if (is_setting) {
    const base::Result<std::uint64_t> ms = cluster::parse_changes_setting(request->fields, 0);
    if (!ms.has_value()) {
      request->on_reply(std::unexpected(ms.error()));
      return;
    }
    request->retention_ms = static_cast<std::int64_t>(*ms);
  }
  if (!is_setting || what != "keyspace/alter") {
    forward(request, what, body);
    return;
  }
  parts_.directory.read([this, alive = std::weak_ptr<bool>(alive_),
                         request](const base::Result<cluster::ReadDirectory>& now) {
    if (!now.has_value()) {
      request->on_reply(std::unexpected(now.error()));
    } else if (!alive.expired()) {
      alter_database(request, now->directory);
    }
  });
}

// For an unsharded database, the wrapped handlers get only the other settings. Without any, they
// describe the database.
void ChangeStreamRequests::alter_database(const Shared& request,
                                          const model::Directory& directory) {
  Json rest = request->fields;
  const Json name = rest.value("name", Json());
  const std::optional<std::uint32_t> database =
      name.is_string() ? default_database_named(directory, name.get<std::string>()) : std::nullopt;
  const bool is_unsharded =
      database.has_value() &&
      std::ranges::find(directory.keyspaces, *database, &model::KeyspaceRecord::database) ==
          directory.keyspaces.end();
  if (is_unsharded) {
    if (const base::Status allowed = check_may_alter_unsharded(directory); !allowed.has_value()) {
      request->on_reply(std::unexpected(allowed.error()));
      return;
    }
    rest.erase(kChangesField);
  }
  forward(request, is_unsharded && rest.size() == 1 ? "keyspace/show" : "keyspace/alter",
          cluster::to_text(rest));
}

void ChangeStreamRequests::forward(const Shared& request, const std::string& what,
                                   const std::string& body) {
  parts_.others.handle(
      what, body,
      [this, alive = std::weak_ptr<bool>(alive_), request](base::Result<std::string> text) {
        if (alive.expired()) {
          request->on_reply(base::fail(base::ErrorCode::unknown_outcome));
        } else {
          on_answer(request, std::move(text));
        }
      });
}

void ChangeStreamRequests::on_answer(const Shared& request, base::Result<std::string> text) {
  Json& answer = request->answer;
  answer = text.has_value() ? Json::parse(*text, nullptr, /*allow_exceptions=*/false) : Json();
  request->is_unsharded = answer.is_object() && answer.value("partition", Json()) == "whole";
  if (!answer.is_object() ||
      (!request->is_setting && !request->is_unsharded && !answer.contains(kChangesField))) {
    request->on_reply(std::move(text));
    return;
  }
  if (!request->is_setting && !request->is_unsharded) {
    request->retention_ms = answer.value(kChangesField, std::int64_t{0});
  }
  const base::Duration limit = request->is_setting ? kChangesInForceLimit : kChangesShowLimit;
  request->deadline = std::min(request->deadline, parts_.executor.now() + limit);
  if (request->is_unsharded && request->is_setting) {
    const codec::RetainChangesStep step{
        .keyspace = cluster::unsharded_keyspace_of(answer.value("database", 0U)),
        .retention_ms = *request->retention_ms};
    poller_.set_and_poll(step.encode(), poll_for(request));
  } else {
    poller_.poll(poll_for(request));
  }
}

ShardPoller::Poll ChangeStreamRequests::poll_for(const Shared& request) {
  const auto check = [request](base::ByteView results) -> std::optional<std::string> {
    const std::optional<codec::ChangeLogStatus> status = codec::read_change_log_status(results);
    if (status.has_value() && !request->retention_ms.has_value()) {
      request->retention_ms = status->setting_ms;
    }
    if (!status.has_value() || status->setting_ms != request->retention_ms) {
      return std::nullopt;
    }
    request->complete_after = std::max(request->complete_after, status->complete_after);
    return status->upper;
  };
  return {.database = request->answer.value("database", 0U),
          .deadline = request->deadline,
          .status_code = codec::OpCode::change_log_status,
          .check = check,
          .done = [request](const base::Result<bool>& is_in_force) {
            is_in_force.has_value() ? request->end(*is_in_force)
                                    : request->on_reply(std::unexpected(is_in_force.error()));
          }};
}

}  // namespace ostraka::admin
