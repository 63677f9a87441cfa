// What a snapshot of etcd holds besides its keys. Threads: values.
#pragma once

#include "codec/etcd/auth_messages.h"

#include <cstdint>
#include <map>
#include <vector>

namespace ostraka::etcd {

// The granted TTL in seconds, by lease ID.
using LeaseTtls = std::map<std::int64_t, std::int64_t>;

// Both lists are sorted by name. Password hashes are not portable, so no user has a password.
struct UsersAndRoles {
  bool is_enabled = false;
  std::vector<User> users = {};
  std::vector<Role> roles = {};

  [[nodiscard]] bool is_empty() const { return !is_enabled && users.empty() && roles.empty(); }
  friend bool operator==(const UsersAndRoles&, const UsersAndRoles&) = default;
};

}  // namespace ostraka::etcd
