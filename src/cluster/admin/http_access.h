// Authentication and roles for HTTP routes.
//
// A request carries "Authorization: Basic base64(USER:PASSWORD)", or "Bearer PASSWORD" with the
// node's password. The answer is 401 without valid credentials, and 403 if the user lacks the role.
// No credentials are needed while the node has no password, no user has the admin role, and the
// cluster's default user needs no login.
// Denials and the requests that need the admin role go to the audit log.
// Threads: one reactor.
#pragma once

#include "gateway/auth/audit.h"
#include "gateway/auth/user_store.h"
#include "gateway/auth/users.h"
#include "gateway/http/server.h"

#include <functional>
#include <memory>
#include <string>

namespace ostraka::admin {

using Role = gateway::auth::Role;

struct Caller {
  std::string user;
  Role role = Role::none;
  // The user's permissions for commands, keys and databases. Null: all, by the node's password.
  std::shared_ptr<const gateway::auth::User> permissions = {};
};

// A copyable handle. What it refers to outlives the HTTP server.
class HttpAccess {
 public:
  using Handler = std::move_only_function<void(const gateway::http::Request&,
                                               gateway::http::Responder, const Caller&)>;
  struct Parts {
    const std::string& password;  // a reference, because it can change while the node runs
    const gateway::auth::Users& users;
    gateway::auth::UserStore& store;
    gateway::auth::Audit* audit = nullptr;  // null: there is no audit log
  };

  explicit HttpAccess(const Parts& parts) : parts_(parts) {}

  // A route handler that calls `handler` only for a caller who has at least the role `needed`.
  [[nodiscard]] gateway::http::Handler guard(Role needed, Handler handler) const;
  // False while the node treats every request as an administrator's.
  [[nodiscard]] bool requires_login() const;
  [[nodiscard]] const Parts& parts() const { return parts_; }

 private:
  Parts parts_;
};

// Sends {"error":CODE,"text":TEXT}.
void respond_error(gateway::http::Responder& responder, int status, const std::string& code,
                   const std::string& text);
// The same, with the status and the name of the error's code.
void respond_error(gateway::http::Responder& responder, const base::Error& error);

}  // namespace ostraka::admin
