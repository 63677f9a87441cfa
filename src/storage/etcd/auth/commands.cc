// The commands that read and change users and roles. authorize.cc has checked the caller.
#include "codec/etcd/auth_messages.h"
#include "codec/etcd/credentials.h"
#include "storage/etcd/auth/auth.h"
#include "storage/etcd/auth/records.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

// The store dispatches the other kinds.
#pragma GCC diagnostic ignored "-Wswitch-enum"

namespace ostraka::etcd::auth {
namespace {

using Verdict = base::Result<Error>;

bool is_valid(const Permission& permission) {
  const bool has_keys = permission.range_end.empty() || permission.key < permission.range_end ||
                        permission.range_end == base::ByteView("\0", 1);
  return !permission.key.empty() && has_keys && permission.perm_type >= PermissionType::read &&
         permission.perm_type <= PermissionType::read_write;
}

// Front ends hash a password before they send it. Empty: no password matches.
bool is_hashed(base::ByteView password, base::ByteView credentials) {
  return password.empty() && (credentials.empty() || decode_credentials(credentials).has_value());
}

// One command. Each method checks everything before its first write.
class Execution {
 public:
  Execution(Rows& rows, const State& state, const ResponseHeader& header, std::string& body)
      : rows_(rows), state_(state), header_(header), body_(body) {}

  template <typename Request>
  Verdict decode_and_run(base::ByteView bytes) {
    const base::Result<Request> request = decode<Request>(bytes);
    return request.has_value() ? run(*request) : Error::malformed;
  }

  Verdict find_credentials(base::ByteView name) {
    if (!state_.is_enabled) {
      return Error::auth_not_enabled;
    }
    OSTRAKA_ASSIGN(const std::optional<UserRecord> user, read_user(rows_, name));
    if (user && user->has_no_password) {
      return Error::no_password_user;
    }
    return answer(LoginRecord{.header = header_,
                              .auth_revision = state_.revision,
                              .credentials = user ? user->credentials : std::string()});
  }

  // All responses that have only a header are encoded alike.
  Error answer_header() { return answer(AuthEnableResponse{.header = header_}); }

 private:
  template <typename Response>
  Error answer(const Response& response) {
    body_ = encode(response);
    return Error::none;
  }

  Error commit() {
    ++state_.revision;
    write_state(rows_, state_);
    return answer_header();
  }

  Error exceeds(std::size_t limit, base::ByteView unit) {
    body_ = "at most " + std::to_string(limit) + " " + std::string(unit);
    return Error::limit_exceeded;
  }

  Verdict run(const AuthStatusRequest& /*request*/) {
    return answer(AuthStatusResponse{
        .header = header_, .enabled = state_.is_enabled, .auth_revision = state_.revision});
  }

  Verdict run(const AuthEnableRequest& /*request*/) {
    if (state_.is_enabled) {
      return answer_header();
    }
    OSTRAKA_ASSIGN(const std::optional<UserRecord> root, read_user(rows_, kRoot));
    if (!root || !root->has_role(kRoot)) {
      return root ? Error::root_role_not_granted : Error::root_user_not_found;
    }
    // As in etcd, enabling does not raise the revision. Disabling does, so `enabled_at` is above
    // the login revision of every earlier token.
    state_.is_enabled = true;
    state_.enabled_at = state_.revision;
    write_state(rows_, state_);
    return answer_header();
  }

  Verdict run(const AuthDisableRequest& /*request*/) {
    return std::exchange(state_.is_enabled, false) ? commit() : answer_header();
  }

  Verdict run(const AuthUserAddRequest& request) {
    if (request.name.empty()) {
      return Error::user_empty;
    }
    if (!is_hashed(request.password, request.hashed_password)) {
      return Error::malformed;
    }
    if (request.name.size() > kAuthNameBytesMax) {
      return exceeds(kAuthNameBytesMax, "bytes in a name");
    }
    OSTRAKA_ASSIGN(const std::optional<UserRecord> existing, read_user(rows_, request.name));
    if (existing) {
      return Error::user_exists;
    }
    if (++state_.user_count > kUsersMax) {
      return exceeds(kUsersMax, "users");
    }
    const bool has_no_password = request.options && request.options->no_password;
    write_user(rows_, request.name,
               {.has_no_password = has_no_password,
                .credentials = has_no_password ? std::string() : request.hashed_password});
    return commit();
  }

  Verdict run(const AuthUserGetRequest& request) {
    OSTRAKA_ASSIGN(const std::optional<UserRecord> user, read_user(rows_, request.name));
    return user ? answer(AuthUserGetResponse{.header = header_, .roles = user->roles})
                : Error::user_not_found;
  }

  Verdict run(const AuthUserListRequest& /*request*/) {
    OSTRAKA_ASSIGN(std::vector<std::string> names, list_names(rows_, Table::users));
    return answer(AuthUserListResponse{.header = header_, .users = std::move(names)});
  }

  Verdict run(const AuthUserDeleteRequest& request) {
    if (state_.is_enabled && request.name == kRoot) {
      return Error::invalid_auth_management;
    }
    OSTRAKA_ASSIGN(const std::optional<UserRecord> user, read_user(rows_, request.name));
    if (!user) {
      return Error::user_not_found;
    }
    remove_record(rows_, Table::users, request.name);
    --state_.user_count;
    return commit();
  }

  Verdict run(const AuthUserChangePasswordRequest& request) {
    if (!is_hashed(request.password, request.hashed_password)) {
      return Error::malformed;
    }
    OSTRAKA_ASSIGN(std::optional<UserRecord> user, read_user(rows_, request.name));
    if (!user) {
      return Error::user_not_found;
    }
    if (!user->has_no_password) {
      user->credentials = request.hashed_password;
    }
    write_user(rows_, request.name, *user);
    return commit();
  }

  Verdict run(const AuthUserGrantRoleRequest& request) {
    OSTRAKA_ASSIGN(std::optional<UserRecord> user, read_user(rows_, request.user));
    if (!user) {
      return Error::user_not_found;
    }
    OSTRAKA_ASSIGN(const std::optional<Permissions> role, read_role(rows_, request.role));
    if (!role && request.role != kRoot) {
      return Error::role_not_found;
    }
    if (user->has_role(request.role)) {
      return answer_header();
    }
    if (user->roles.size() >= kRolesPerUserMax) {
      return exceeds(kRolesPerUserMax, "roles for a user");
    }
    user->roles.insert(std::ranges::lower_bound(user->roles, request.role), request.role);
    write_user(rows_, request.user, *user);
    return commit();
  }

  Verdict run(const AuthUserRevokeRoleRequest& request) {
    if (state_.is_enabled && request.name == kRoot && request.role == kRoot) {
      return Error::invalid_auth_management;
    }
    OSTRAKA_ASSIGN(std::optional<UserRecord> user, read_user(rows_, request.name));
    if (!user) {
      return Error::user_not_found;
    }
    if (std::erase(user->roles, request.role) == 0) {
      return Error::role_not_granted;
    }
    write_user(rows_, request.name, *user);
    return commit();
  }

  Verdict run(const AuthRoleAddRequest& request) {
    if (request.name.empty()) {
      return Error::role_empty;
    }
    if (request.name.size() > kAuthNameBytesMax) {
      return exceeds(kAuthNameBytesMax, "bytes in a name");
    }
    OSTRAKA_ASSIGN(const std::optional<Permissions> existing, read_role(rows_, request.name));
    if (existing) {
      return Error::role_exists;
    }
    if (++state_.role_count > kRolesMax) {
      return exceeds(kRolesMax, "roles");
    }
    return commit_role(request.name, {});
  }

  Verdict run(const AuthRoleGetRequest& request) {
    OSTRAKA_ASSIGN(std::optional<Permissions> role, read_role(rows_, request.role));
    if (!role) {
      return Error::role_not_found;
    }
    if (request.role == kRoot) {
      *role = {{.perm_type = PermissionType::read_write, .range_end = std::string(1, '\0')}};
    }
    return answer(AuthRoleGetResponse{.header = header_, .perm = *std::move(role)});
  }

  Verdict run(const AuthRoleListRequest& /*request*/) {
    OSTRAKA_ASSIGN(std::vector<std::string> names, list_names(rows_, Table::roles));
    return answer(AuthRoleListResponse{.header = header_, .roles = std::move(names)});
  }

  Verdict run(const AuthRoleDeleteRequest& request) {
    if (state_.is_enabled && request.role == kRoot) {
      return Error::invalid_auth_management;
    }
    OSTRAKA_ASSIGN(const std::optional<Permissions> role, read_role(rows_, request.role));
    if (!role) {
      return Error::role_not_found;
    }
    // Otherwise a new role with the same name would start with the old role's users.
    OSTRAKA_ASSIGN(const std::vector<std::string> names, list_names(rows_, Table::users));
    std::vector<std::pair<base::ByteView, UserRecord>> changed;
    for (const std::string& name : names) {
      OSTRAKA_ASSIGN(std::optional<UserRecord> user, read_user(rows_, name));
      if (user && std::erase(user->roles, request.role) != 0) {
        changed.emplace_back(name, *std::move(user));
      }
    }
    for (const auto& [name, user] : changed) {
      write_user(rows_, name, user);
    }
    remove_record(rows_, Table::roles, request.role);
    --state_.role_count;
    return commit();
  }

  Verdict run(const AuthRoleGrantPermissionRequest& request) {
    if (!request.perm || !is_valid(*request.perm)) {
      return request.perm ? Error::invalid_auth_management : Error::permission_not_given;
    }
    OSTRAKA_ASSIGN(std::optional<Permissions> role, read_role(rows_, request.name));
    if (!role) {
      return Error::role_not_found;
    }
    const Permission& granted = *request.perm;
    const auto same = std::ranges::find_if(*role, [&granted](const Permission& each) {
      return each.key == granted.key && each.range_end == granted.range_end;
    });
    if (same != role->end()) {
      same->perm_type = granted.perm_type;
    } else {
      role->insert(std::ranges::upper_bound(*role, granted.key, {}, &Permission::key), granted);
    }
    return commit_role(request.name, *role);
  }

  Verdict run(const AuthRoleRevokePermissionRequest& request) {
    OSTRAKA_ASSIGN(std::optional<Permissions> role, read_role(rows_, request.role));
    if (!role) {
      return Error::role_not_found;
    }
    const auto revoked = std::erase_if(*role, [&request](const Permission& each) {
      return each.key == request.key && each.range_end == request.range_end;
    });
    return revoked == 0 ? Error::permission_not_granted : commit_role(request.role, *role);
  }

  Error commit_role(base::ByteView name, const Permissions& permissions) {
    return write_role(rows_, name, permissions)
               ? commit()
               : exceeds(kRoleBytesMax, "bytes in the permissions of a role");
  }

  Rows& rows_;
  State state_;
  const ResponseHeader& header_;
  std::string& body_;
};

}  // namespace

base::Result<Error> execute(Rows& rows, const Command& command, const ResponseHeader& header,
                            std::string& body) {
  OSTRAKA_ASSIGN(const State state, read_state(rows));
  Execution execution(rows, state, header, body);
  const base::ByteView request = command.request;
  switch (command.kind) {
    case CommandKind::check_user:
    case CommandKind::check_admin:
      return execution.answer_header();
    case CommandKind::auth_status:
      return execution.decode_and_run<AuthStatusRequest>(request);
    case CommandKind::auth_credentials:
      return execution.find_credentials(request);
    case CommandKind::user_get:
      return execution.decode_and_run<AuthUserGetRequest>(request);
    case CommandKind::user_list:
      return execution.decode_and_run<AuthUserListRequest>(request);
    case CommandKind::role_get:
      return execution.decode_and_run<AuthRoleGetRequest>(request);
    case CommandKind::role_list:
      return execution.decode_and_run<AuthRoleListRequest>(request);
    case CommandKind::auth_enable:
      return execution.decode_and_run<AuthEnableRequest>(request);
    case CommandKind::auth_disable:
      return execution.decode_and_run<AuthDisableRequest>(request);
    case CommandKind::user_add:
      return execution.decode_and_run<AuthUserAddRequest>(request);
    case CommandKind::user_delete:
      return execution.decode_and_run<AuthUserDeleteRequest>(request);
    case CommandKind::user_change_password:
      return execution.decode_and_run<AuthUserChangePasswordRequest>(request);
    case CommandKind::user_grant_role:
      return execution.decode_and_run<AuthUserGrantRoleRequest>(request);
    case CommandKind::user_revoke_role:
      return execution.decode_and_run<AuthUserRevokeRoleRequest>(request);
    case CommandKind::role_add:
      return execution.decode_and_run<AuthRoleAddRequest>(request);
    case CommandKind::role_delete:
      return execution.decode_and_run<AuthRoleDeleteRequest>(request);
    case CommandKind::role_grant_permission:
      return execution.decode_and_run<AuthRoleGrantPermissionRequest>(request);
    case CommandKind::role_revoke_permission:
      return execution.decode_and_run<AuthRoleRevokePermissionRequest>(request);
    default:
      // A refusal would let this replica diverge from those of a later version.
      return base::fail(base::ErrorCode::format_unknown, "the kind of an etcd command");
  }
}

}  // namespace ostraka::etcd::auth
