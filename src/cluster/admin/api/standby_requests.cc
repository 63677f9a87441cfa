#include "cluster/admin/api/standby_requests.h"

#include "cluster/admin/views/standby_view.h"
#include "cluster/directory/definition_fields.h"
#include "cluster/json_text.h"
#include "cluster/membership/members.h"
#include "cluster/standby/roles/control_messages.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;

// A misspelled field must not silently select a default.
base::Result<Json> parse_order(const std::string& body,
                               std::initializer_list<std::string_view> fields) {
  Json json = Json::parse(body.empty() ? "{}" : body, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) {
    return cluster::invalid_field("the body must be a JSON object");
  }
  for (const auto& [field, value] : json.items()) {
    if (std::ranges::find(fields, field) == fields.end()) {
      return cluster::invalid_field(fmt::format("'{}' is not a field of this request", field));
    }
  }
  return json;
}

base::Result<bool> order_flag(const Json& json, const char* key) {
  const auto at = json.find(key);
  if (at != json.end() && !at->is_boolean()) {
    return cluster::invalid_field(fmt::format("'{}' must be true or false", key));
  }
  return at != json.end() && at->get<bool>();
}

base::Result<std::vector<std::string>> order_texts(const Json& json, const char* key) {
  const auto at = json.find(key);
  if (at == json.end()) {
    return std::vector<std::string>();
  }
  if (!at->is_array() || !std::all_of(at->begin(), at->end(), std::mem_fn(&Json::is_string))) {
    return cluster::invalid_field(fmt::format("'{}' must be a list of strings", key));
  }
  return at->get<std::vector<std::string>>();
}

base::Result<standby::FollowOrder> parse_follow(const std::string& body) {
  OSTRAKA_ASSIGN(const Json json, parse_order(body, {"of", "advertise", "retention_ms", "discard",
                                                     "skip_unsupported"}));
  standby::FollowOrder order;
  OSTRAKA_ASSIGN(order.primary, order_texts(json, "of"));
  OSTRAKA_ASSIGN(order.advertise, order_texts(json, "advertise"));
  OSTRAKA_ASSIGN(const std::uint64_t retention_ms,
                 cluster::number_field(json, "retention_ms", 0, standby::kStandbyRetentionMsMin,
                                       codec::kRetentionMsMax));
  order.retention_ms = static_cast<std::int64_t>(retention_ms);
  OSTRAKA_ASSIGN(order.discards, order_flag(json, "discard"));
  OSTRAKA_ASSIGN(order.skips_unsupported, order_flag(json, "skip_unsupported"));
  return order;
}

base::Result<standby::ModeOrder> parse_mode(const std::string& body) {
  OSTRAKA_ASSIGN(const Json json, parse_order(body, {"mode", "lock", "lock_ttl_seconds", "force"}));
  OSTRAKA_ASSIGN(const std::string mode, cluster::text_field(json, "mode"));
  if (mode != "sync" && mode != "async") {
    return cluster::invalid_field("'mode' must be 'sync' or 'async'");
  }
  standby::ModeOrder order{.is_synchronous = mode == "sync"};
  OSTRAKA_ASSIGN(order.lock.urls, order_texts(json, "lock"));
  OSTRAKA_ASSIGN(order.lock.ttl_seconds,
                 cluster::number_field(json, "lock_ttl_seconds", 0, standby::kLockTtlSecondsMin,
                                       standby::kLockTtlSecondsMax));
  OSTRAKA_ASSIGN(order.is_forced, order_flag(json, "force"));
  return order;
}

base::Result<bool> parse_force(const std::string& body) {
  OSTRAKA_ASSIGN(const Json json, parse_order(body, {"force"}));
  return order_flag(json, "force");
}

// Another cluster's refusal of this node must not look like this node's refusal of the operator.
base::Error for_the_operator(base::Error error) {
  if (error.code == base::ErrorCode::unauthenticated ||
      error.code == base::ErrorCode::permission_denied) {
    error.code = base::ErrorCode::invalid_argument;
  }
  return error;
}

template <typename Value>
standby::Callback<Value> replying_with(Json (*view)(const Value&), OnReply& on_reply) {
  return [view, reply = std::move(on_reply)](const base::Result<Value>& result) mutable {
    reply(result.has_value() ? base::Result<std::string>(cluster::to_text(view(*result)))
                             : std::unexpected(for_the_operator(result.error())));
  };
}

// Takes `on_reply` unless it fails.
base::Status start_standby_request(standby::Service& service, const std::string& what,
                                   const std::string& body, OnReply& on_reply) {
  if (what == standby::kControlRequestName) {
    service.answer_control(body, std::move(on_reply));
  } else if (what == "standby") {
    service.status(replying_with(view_of_standby, on_reply));
  } else if (what == "standby/follow") {
    OSTRAKA_ASSIGN(standby::FollowOrder order, parse_follow(body));
    service.follow(std::move(order), replying_with(view_of_standby, on_reply));
  } else if (what == "standby/switchover") {
    OSTRAKA_TRY(parse_order(body, {}));
    service.switchover(replying_with(view_of_switchover, on_reply));
  } else if (what == "standby/promote") {
    OSTRAKA_ASSIGN(const bool is_forced, parse_force(body));
    service.promote(is_forced, replying_with(view_of_promotion, on_reply));
  } else if (what == "standby/detach") {
    OSTRAKA_ASSIGN(const bool is_forced, parse_force(body));
    service.end_pairing(is_forced, replying_with(view_of_standby, on_reply));
  } else if (what == "standby/exclude" || what == "standby/include") {
    OSTRAKA_ASSIGN(const Json json, parse_order(body, {"name"}));
    OSTRAKA_ASSIGN(std::string name, cluster::text_field(json, "name"));
    if (!cluster::is_valid_name(name)) {
      return cluster::invalid_field("'name' must be the name of a keyspace");
    }
    service.exclude(std::move(name), what == "standby/exclude",
                    replying_with(view_of_standby, on_reply));
  } else if (what == "standby/mode") {
    OSTRAKA_ASSIGN(standby::ModeOrder order, parse_mode(body));
    service.set_mode(std::move(order), replying_with(view_of_standby, on_reply));
  } else {
    return base::fail(base::ErrorCode::unsupported, "'" + what + "' of a later version");
  }
  return {};
}

}  // namespace

void handle_standby_request(standby::Service& service, const std::string& what,
                            const std::string& body, OnReply on_reply) {
  if (base::Status started = start_standby_request(service, what, body, on_reply);
      !started.has_value()) {
    on_reply(std::unexpected(std::move(started).error()));
  }
}

}  // namespace ostraka::admin
