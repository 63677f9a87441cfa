#include "admin/user_routes.h"

#include "gateway/auth/user_changes.h"
#include "gateway/resp/acl/command_catalog.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <array>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;

std::unexpected<base::Error> body_error(const char* expected) {
  return base::fail(base::ErrorCode::invalid_argument,
                    fmt::format("the body must be an object with {}", expected));
}

base::Result<std::string> string_field(const Json& body, const char* key) {
  const auto at = body.find(key);
  if (at == body.end() || !at->is_string()) {
    return body_error(fmt::format("a string '{}'", key).c_str());
  }
  return at->get<std::string>();
}

base::Result<std::string> set_change(const Json& body) {
  OSTRAKA_ASSIGN(const std::string name, string_field(body, "name"));
  const auto given = body.find("rules");
  if (given == body.end() || !given->is_array()) {
    return body_error("a list of strings 'rules'");
  }
  std::vector<base::ByteView> rules;
  for (const Json& rule : *given) {
    if (!rule.is_string()) {
      return body_error("a list of strings 'rules'");
    }
    rules.emplace_back(rule.get_ref<const std::string&>());
  }
  return gateway::auth::change_to_set(name, rules);
}

base::Result<std::string> delete_change(const Json& body) {
  OSTRAKA_ASSIGN(const std::string name, string_field(body, "name"));
  return gateway::auth::change_to_delete(std::array{base::ByteView(name)});
}

base::Result<std::string> import_change(const Json& body) {
  OSTRAKA_ASSIGN(const std::string text, string_field(body, "acl_file"));
  return gateway::auth::change_to_import(gateway::resp::command_catalog(), text);
}

// Values nested more deeply than the rules are dropped, so that nothing recurses into them.
Json parse_user_request(std::string_view body) {
  return Json::parse(
      body, [](int depth, Json::parse_event_t, const Json&) { return depth <= 2; },
      /*allow_exceptions=*/false);
}

}  // namespace

void add_user_routes(gateway::http::Server& server, const HttpAccess& access) {
  using ChangeOf = base::Result<std::string> (*)(const Json&);
  const auto add = [&](const char* path, ChangeOf change_of) {
    auto handler = [&store = access.parts().store, change_of](const gateway::http::Request& request,
                                                              gateway::http::Responder responder,
                                                              const Caller& /*caller*/) {
      base::Result<std::string> change = change_of(parse_user_request(request.body));
      if (!change.has_value()) {
        respond_error(responder, change.error());
        return;
      }
      store.change(*std::move(change),
                   [to = std::move(responder)](const base::Result<std::size_t>& deleted) mutable {
                     if (deleted.has_value()) {
                       to.respond({.content_type = "application/json",
                                   .body = fmt::format("{{\"deleted\":{}}}\n", *deleted)});
                     } else {
                       respond_error(to, deleted.error());
                     }
                   });
    };
    server.route("POST", path, access.guard(Role::admin, std::move(handler)));
  };
  add("/admin/user/set", set_change);
  add("/admin/user/delete", delete_change);
  add("/admin/user/import", import_change);
}

}  // namespace ostraka::admin
