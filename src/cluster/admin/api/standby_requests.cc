// Administrative requests about standby replication.
#include "cluster/admin/api/handlers.h"
#include "cluster/admin/views/standby_view.h"
#include "cluster/directory/definition_fields.h"
#include "cluster/json_text.h"
#include "cluster/membership/members.h"
#include "cluster/standby/roles/control_messages.h"
#include "cluster/standby/service.h"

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

base::Result<std::string> parse_keyspace_name(const std::string& body) {
  OSTRAKA_ASSIGN(const Json json, parse_order(body, {"name"}));
  OSTRAKA_ASSIGN(std::string name, cluster::text_field(json, "name"));
  if (!cluster::is_valid_name(name)) {
    return cluster::invalid_field("'name' must be the name of a keyspace");
  }
  return name;
}

// Another cluster's refusal of this node must not look like this node's refusal of the operator.
base::Error for_the_operator(base::Error error) {
  if (error.code == base::ErrorCode::unauthenticated ||
      error.code == base::ErrorCode::permission_denied) {
    error.code = base::ErrorCode::invalid_argument;
  }
  return error;
}

// Calls a method of the service, and renders its result.
template <typename Value, typename Method, typename... Args>
port::Task<Reply> ask_service(Json (*view)(const Value&), standby::Service* service, Method method,
                              Args... args) {
  const auto result = co_await port::completion<base::Result<Value>>(
      [&](const auto& done) { (service->*method)(std::move(args)..., done); });
  if (!result.has_value()) {
    co_return std::unexpected(for_the_operator(result.error()));
  }
  co_return cluster::to_text(view(*result));
}

}  // namespace

port::Task<Reply> handle_standby_request(standby::Service* service, std::string what,
                                         std::string body) {
  using standby::Service;
  if (what == standby::kControlRequestName) {
    co_return co_await port::completion<Reply>(
        [&](const auto& done) { service->answer_control(body, done); });
  }
  if (what == "standby") {
    co_return co_await ask_service(view_of_standby, service, &Service::status);
  }
  if (what == "standby/follow") {
    OSTRAKA_CO_ASSIGN(const standby::FollowOrder order, parse_follow(body));
    co_return co_await ask_service(view_of_standby, service, &Service::follow, order);
  }
  if (what == "standby/switchover") {
    OSTRAKA_CO_TRY(parse_order(body, {}));
    co_return co_await ask_service(view_of_switchover, service, &Service::switchover);
  }
  if (what == "standby/promote") {
    OSTRAKA_CO_ASSIGN(const bool is_forced, parse_force(body));
    co_return co_await ask_service(view_of_promotion, service, &Service::promote, is_forced);
  }
  if (what == "standby/detach") {
    OSTRAKA_CO_ASSIGN(const bool is_forced, parse_force(body));
    co_return co_await ask_service(view_of_standby, service, &Service::end_pairing, is_forced);
  }
  if (what == "standby/exclude" || what == "standby/include") {
    OSTRAKA_CO_ASSIGN(const std::string name, parse_keyspace_name(body));
    co_return co_await ask_service(view_of_standby, service, &Service::exclude, name,
                                   what == "standby/exclude");
  }
  if (what == "standby/mode") {
    OSTRAKA_CO_ASSIGN(const standby::ModeOrder order, parse_mode(body));
    co_return co_await ask_service(view_of_standby, service, &Service::set_mode, order);
  }
  co_return base::fail(base::ErrorCode::unsupported, "'" + what + "' of a later version");
}

}  // namespace ostraka::admin
