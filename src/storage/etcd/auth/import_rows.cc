#include "storage/etcd/auth/import_rows.h"

#include "codec/etcd/protobuf.h"
#include "storage/etcd/auth/auth.h"
#include "storage/etcd/auth/records.h"
#include "storage/etcd/memory_rows.h"

#include <string>

namespace ostraka::etcd::auth {
namespace {

// The store's own commands build the rows, so that all of its checks and limits apply.
base::Status run_on(MemoryRows& rows, const std::string& subject, CommandKind kind,
                    const std::string& request, Error tolerated = Error::none) {
  std::string details;
  OSTRAKA_ASSIGN(const Error error, execute(rows, {.kind = kind, .request = request}, {}, details));
  if (error == Error::none || error == tolerated) {
    return {};
  }
  return base::fail(base::ErrorCode::invalid_argument,
                    subject + ": " + (details.empty() ? std::string(text_of(error)) : details));
}

base::Status import_role(MemoryRows& rows, const Role& role) {
  const std::string subject = "role '" + role.name + "'";
  OSTRAKA_TRY(
      run_on(rows, subject, CommandKind::role_add, encode(AuthRoleAddRequest{.name = role.name})));
  for (Permission permission : role.key_permission) {
    // etcd 3.4 accepts a range that starts at the empty key, and ranges without any key.
    if (permission.key.empty() && !permission.range_end.empty()) {
      permission.key.assign(1, '\0');
    }
    OSTRAKA_TRY(
        run_on(rows, subject, CommandKind::role_grant_permission,
               encode(AuthRoleGrantPermissionRequest{.name = role.name, .perm = permission}),
               /*tolerated=*/Error::invalid_auth_management));
  }
  return {};
}

base::Status import_user(MemoryRows& rows, const User& user) {
  const std::string subject = "user '" + user.name + "'";
  OSTRAKA_TRY(
      run_on(rows, subject, CommandKind::user_add,
             encode(AuthUserAddRequest{
                 .name = user.name, .options = user.options, .hashed_password = user.password})));
  for (const std::string& role : user.roles) {
    // A role that does not exist grants nothing.
    OSTRAKA_TRY(run_on(rows, subject, CommandKind::user_grant_role,
                       encode(AuthUserGrantRoleRequest{.user = user.name, .role = role}),
                       /*tolerated=*/Error::role_not_found));
  }
  return {};
}

}  // namespace

base::Result<std::vector<AuthRow>> import_rows(const UsersAndRoles& source) {
  MemoryRows rows;
  for (const Role& role : source.roles) {
    OSTRAKA_TRY(import_role(rows, role));
  }
  for (const User& user : source.users) {
    OSTRAKA_TRY(import_user(rows, user));
  }
  if (source.is_enabled) {
    OSTRAKA_TRY(run_on(rows, "authentication", CommandKind::auth_enable, {}));
  }
  std::vector<AuthRow> all;
  for (const auto& [key, value] : rows.all()) {
    all.push_back({.key = key, .value = value});
  }
  return all;
}

}  // namespace ostraka::etcd::auth
