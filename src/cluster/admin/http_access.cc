#include "cluster/admin/http_access.h"

#include "base/digest/sha256.h"
#include "base/text/base64.h"
#include "cluster/json_text.h"
#include "gateway/auth/permissions.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace ostraka::admin {
namespace {

namespace auth = gateway::auth;
using gateway::http::Request;
using gateway::http::Responder;

struct HttpCredentials {
  std::string user;
  std::string password;
};

std::optional<HttpCredentials> credentials_of(const Request& request) {
  constexpr std::string_view kBearer = "Bearer ";
  constexpr std::string_view kBasic = "Basic ";
  const std::string_view header = request.header("Authorization");
  if (header.starts_with(kBearer)) {
    return HttpCredentials{std::string(auth::kDefaultUser),
                           std::string(header.substr(kBearer.size()))};
  }
  const std::optional<std::string> pair =
      header.starts_with(kBasic) ? base::decode_base64(header.substr(kBasic.size())) : std::nullopt;
  if (!pair.has_value() || !pair->contains(':')) {
    return std::nullopt;
  }
  const std::size_t colon = pair->find(':');
  return HttpCredentials{pair->substr(0, colon), pair->substr(colon + 1)};
}

// A password that ACL SETUSER has given to the unrestricted default user acts like --requirepass.
Role role_of(const auth::Users& users, const auth::User& user) {
  const bool acts_as_node_password = !users.has_file() && user.name == auth::kDefaultUser &&
                                     !user.passwords.empty() && user.may_run_all();
  return user.role == Role::none && acts_as_node_password ? Role::admin : user.role;
}

// Once the cluster's users protect the Redis port, HTTP must not offer a way to change them.
bool needs_credentials(const HttpAccess::Parts& parts) {
  const auto initial = parts.users.find(auth::kDefaultUser);
  const bool is_default_changed =
      !initial->is_on || !initial->no_password || !initial->may_run_all();
  return !parts.password.empty() || (!parts.users.has_file() && is_default_changed) ||
         std::ranges::any_of(parts.users.all(),
                             [](const auto& entry) { return entry.second->role == Role::admin; });
}

std::optional<Caller> log_in(const HttpAccess::Parts& parts, const HttpCredentials& given) {
  // Hashes have equal lengths, so the time reveals nothing about the password.
  if (given.user == auth::kDefaultUser && !parts.password.empty() &&
      base::equal_in_constant_time(auth::password_hash(given.password),
                                   auth::password_hash(parts.password))) {
    return Caller{.user = given.user, .role = Role::admin};
  }
  // A role requires a password: the name of a `nopass` user is no secret.
  auto user = parts.users.find(given.user);
  if (user == nullptr || !user->is_on || user->no_password ||
      !auth::is_password_of(*user, parts.password, given.password)) {
    return std::nullopt;
  }
  const Role role = role_of(parts.users, *user);
  return Caller{.user = given.user, .role = role, .permissions = std::move(user)};
}

// The fields that name what a request acts on. Other fields may hold passwords or values.
std::string target_of(const Request& request) {
  const nlohmann::ordered_json body = cluster::parse_flat(request.body);
  std::string target;
  for (const char* key : {"name", "keyspace", "shard", "from", "to"}) {
    if (const auto at = body.find(key); at != body.end()) {
      target += fmt::format("{}{}={}", target.empty() ? "" : " ", key,
                            at->is_string() ? at->get<std::string>() : cluster::to_text(*at));
    }
  }
  return target;
}

// A request that outlives the handler call.
class KeptRequest {
 public:
  explicit KeptRequest(const Request& request)
      : method_(request.method),
        path_(request.path),
        query_(request.query),
        body_(request.body),
        headers_(request.headers.begin(), request.headers.end()),
        keep_alive_(request.keep_alive) {}

  [[nodiscard]] Request view() const {
    return {.method = method_,
            .path = path_,
            .query = query_,
            .headers = {headers_.begin(), headers_.end()},
            .body = body_,
            .keep_alive = keep_alive_};
  }

 private:
  std::string method_;
  std::string path_;
  std::string query_;
  std::string body_;
  std::vector<std::pair<std::string, std::string>> headers_;
  bool keep_alive_;
};

class GuardedRoute {
 public:
  GuardedRoute(const HttpAccess::Parts& parts, Role needed, HttpAccess::Handler handler)
      : parts_(parts), needed_(needed), handler_(std::move(handler)) {}

  [[nodiscard]] auth::UserStore& store() const { return parts_.store; }

  void handle(const Request& request, Responder responder) {
    if (parts_.store.is_loading()) {
      respond_error(responder, 503, "no_leader",
                    "this node has not loaded the cluster's users yet: ask another node");
      return;
    }
    const std::optional<Caller> caller = identify(request, responder);
    if (!caller.has_value()) {
      return;
    }
    if (caller->role < needed_) {
      audit(request, responder, auth::AuditKind::denial, caller->user, "role");
      respond_error(responder, 403, "permission_denied",
                    fmt::format("user '{}' {}: this request needs role={}", caller->user,
                                caller->role == Role::none ? "has no role" : "is a viewer",
                                auth::name_of(needed_)));
      return;
    }
    if (needed_ == Role::admin) {
      audit_response(request, responder, caller->user);
    } else if (request.path == "/admin/whoami") {  // the console logs in with this request
      audit(request, responder, auth::AuditKind::login, caller->user, "ok");
    }
    handler_(request, std::move(responder), *caller);
  }

 private:
  // If it returns no caller, it has already sent an error response.
  std::optional<Caller> identify(const Request& request, Responder& responder) const {
    const std::optional<HttpCredentials> given = credentials_of(request);
    std::optional<Caller> caller = given.has_value() ? log_in(parts_, *given) : std::nullopt;
    if (caller.has_value() && caller->role != Role::none) {
      return caller;
    }
    if (!needs_credentials(parts_)) {
      return anonymous(request, responder);
    }
    if (caller.has_value()) {
      return caller;
    }
    if (given.has_value()) {
      const bool is_known = parts_.users.find(given->user) != nullptr;
      audit(request, responder, auth::AuditKind::login, is_known ? given->user : "", "failed");
    } else {
      audit(request, responder, auth::AuditKind::denial, {}, "unauthenticated");
    }
    respond_error(responder, 401, "unauthenticated",
                  "send 'Authorization: Bearer' with the password of --requirepass, or "
                  "'Authorization: Basic' with a user who has a role");
    return std::nullopt;
  }

  // Prevents cross-site request forgery: any web page can make a browser send this request to a
  // reachable node. Browsers add an Origin header, and without a password nothing else stops it.
  std::optional<Caller> anonymous(const Request& request, Responder& responder) const {
    if (request.method == "POST" && !request.header("Origin").empty()) {
      audit(request, responder, auth::AuditKind::denial, {}, "origin");
      respond_error(
          responder, 403, "permission_denied",
          "requests from web pages are accepted only with a password (--requirepass-file)");
      return std::nullopt;
    }
    return Caller{.user = std::string(auth::kDefaultUser), .role = Role::admin};
  }

  void audit(const Request& request, const Responder& responder, auth::AuditKind kind,
             std::string_view user, std::string_view outcome) const {
    if (parts_.audit != nullptr) {
      parts_.audit->record({.kind = kind,
                            .protocol = "http",
                            .user = user,
                            .client = responder.peer_address(),
                            .action = fmt::format("{} {}", request.method, request.path),
                            .outcome = outcome});
    }
  }

  void audit_response(const Request& request, Responder& responder, const std::string& user) const {
    if (parts_.audit == nullptr) {
      return;
    }
    responder.observe([&log = *parts_.audit, user, client = responder.peer_address(),
                       action = fmt::format("{} {}", request.method, request.path),
                       target = target_of(request)](int status) {
      log.record({.protocol = "http",
                  .user = user,
                  .client = client,
                  .action = action,
                  .target = target,
                  .outcome = status == 200 ? "ok" : fmt::format("status {}", status)});
    });
  }

  HttpAccess::Parts parts_;
  Role needed_;
  HttpAccess::Handler handler_;
};

}  // namespace

void respond_error(Responder& responder, int status, const std::string& code,
                   const std::string& text) {
  gateway::http::Response response{
      .status = status,
      .content_type = "application/json",
      .body = cluster::to_text(nlohmann::ordered_json{{"error", code}, {"text", text}}) + "\n"};
  if (status == 401) {
    response.headers.emplace_back("WWW-Authenticate", "Bearer realm=\"ostraka\"");
  }
  responder.respond(response);
}

void respond_error(Responder& responder, const base::Error& error) {
  // The general text of `busy` names a full queue, which is only one of its causes.
  const bool has_own_reason = error.code == base::ErrorCode::busy && !error.context.empty();
  respond_error(responder, codec::http_status_of(error.code),
                std::string(base::name_of(error.code)),
                has_own_reason ? error.context : error.to_string());
}

bool HttpAccess::requires_login() const { return needs_credentials(parts_); }

gateway::http::Handler HttpAccess::guard(Role needed, Handler handler) const {
  return [route = std::make_shared<GuardedRoute>(parts_, needed, std::move(handler))](
             const Request& request, Responder responder) {
    if (!route->store().is_loading()) {
      route->handle(request, std::move(responder));
      return;
    }
    route->store().when_loaded(
        [route, kept = KeptRequest(request), to = std::move(responder)]() mutable {
          route->handle(kept.view(), std::move(to));
        });
  };
}

}  // namespace ostraka::admin
