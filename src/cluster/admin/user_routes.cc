#include "cluster/admin/user_routes.h"

#include "cluster/json_text.h"
#include "gateway/auth/user_changes.h"
#include "gateway/resp/acl/command_catalog.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;

struct UserChange {
  std::string lines;
  Json answer = Json::object();  // without the number of deleted users
};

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

base::Result<UserChange> set_change(const Json& body) {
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
  OSTRAKA_ASSIGN(std::string lines, gateway::auth::change_to_set(name, rules));
  return UserChange{.lines = std::move(lines)};
}

base::Result<UserChange> delete_change(const Json& body) {
  OSTRAKA_ASSIGN(const std::string name, string_field(body, "name"));
  const std::array names{base::ByteView(name)};
  OSTRAKA_ASSIGN(std::string lines, gateway::auth::change_to_delete(names));
  return UserChange{.lines = std::move(lines)};
}

base::Result<UserChange> import_change(const Json& body) {
  OSTRAKA_ASSIGN(const std::string text, string_field(body, "acl_file"));
  const gateway::auth::CommandCatalog& catalog = gateway::resp::command_catalog();
  OSTRAKA_ASSIGN(std::string lines, gateway::auth::change_to_import(catalog, text));
  // A failed export leaves such a file.
  if (lines.empty()) {
    return base::fail(base::ErrorCode::invalid_argument, "the file defines no user");
  }
  gateway::auth::Users users(catalog);
  OSTRAKA_TRY(users.load(text));
  std::vector<std::string> open;
  Json ignored = Json::array();
  for (const auto& [name, user] : users.all()) {
    if (user->is_from_file && user->is_on && user->no_password) {
      open.push_back(name);
    }
    for (const std::string& rule : gateway::auth::unknown_rules_of(catalog, *user)) {
      ignored.push_back({{"name", name}, {"rule", rule}});
    }
  }
  // Redis saves "user default on nopass" unless told otherwise, which would lift the nodes'
  // password.
  if (!open.empty() && body.value("allow_nopass", Json()) != true) {
    return base::fail(
        base::ErrorCode::invalid_argument,
        fmt::format("anyone could log in as {} (nopass), even if the nodes have a "
                    "password: set a password, remove the line, or use --allow-nopass",
                    fmt::join(open, ", ")));
  }
  Json answer{{"imported", std::ranges::count(lines, '\n')}, {"ignored_rules", std::move(ignored)}};
  return UserChange{.lines = std::move(lines), .answer = std::move(answer)};
}

// Values nested more deeply than the rules are dropped, so that nothing recurses into them.
Json parse_user_request(std::string_view body) {
  return Json::parse(
      body, [](int depth, Json::parse_event_t, const Json&) { return depth <= 2; },
      /*allow_exceptions=*/false);
}

}  // namespace

void add_user_routes(gateway::http::Server& server, const HttpAccess& access) {
  using ChangeOf = base::Result<UserChange> (*)(const Json&);
  const auto add = [&](const char* path, ChangeOf change_of) {
    auto handler = [&store = access.parts().store, change_of](const gateway::http::Request& request,
                                                              gateway::http::Responder responder,
                                                              const Caller& /*caller*/) {
      base::Result<UserChange> change = change_of(parse_user_request(request.body));
      if (!change.has_value()) {
        respond_error(responder, change.error());
        return;
      }
      store.change(std::move(change->lines), [to = std::move(responder),
                                              answer = std::move(change->answer)](
                                                 const base::Result<std::size_t>& deleted) mutable {
        if (deleted.has_value()) {
          answer["deleted"] = *deleted;
          to.respond({.content_type = "application/json", .body = cluster::to_text(answer) + "\n"});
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
