// Checks of a password, a key or a channel against a user.
#pragma once

#include "base/bytes.h"
#include "gateway/auth/users.h"

#include <cstdint>
#include <string_view>

namespace ostraka::gateway::auth {

enum class Permission : std::uint8_t { command, key, channel, database };

struct MissingPermission {
  bool any = false;
  Permission right = Permission::command;
  base::ByteView object = {};  // the name of the command, a key or a channel
};

// The reason that the ACL log shows for a denial.
[[nodiscard]] std::string_view name_of(Permission right);
// As it appears after "role=".
[[nodiscard]] std::string_view name_of(Role role);

// `node_password` applies to the default user until a rule gives it another password. If it is
// empty, every password is accepted for that user.
[[nodiscard]] bool is_password_of(const User& user, base::ByteView node_password,
                                  base::ByteView password);

// Whether a pattern allows both reading and writing the key. The caller checks has_all_keys first.
[[nodiscard]] bool has_full_access(const User& user, base::ByteView key);
// Whether a read-only or a write-only pattern allows the access. As in Redis, a single pattern must
// allow everything that the command does to the key.
[[nodiscard]] bool has_restricted_access(const User& user, base::ByteView key, bool reads,
                                         bool writes);

[[nodiscard]] bool may_subscribe(const User& user, base::ByteView channel, bool is_pattern);

}  // namespace ostraka::gateway::auth
