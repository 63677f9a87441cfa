// The ACL rules that confine a user to some databases: db=N, keyspace=NAME, alldbs and resetdbs.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "gateway/auth/users.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace ostraka::gateway::auth {

// Each adds a comma-separated list. The first such rule ends the access to all other databases.
// Returns an error text, or an empty string.
[[nodiscard]] std::string allow_databases(User& user, base::ByteView numbers);
[[nodiscard]] std::string allow_keyspaces(User& user, base::ByteView names);

// The user's rules of this kind; empty if it may use all databases.
[[nodiscard]] std::string databases_of(const User& user);

// `keyspace` is the database's name; empty if it has none.
[[nodiscard]] bool may_use_database(const User& user, std::uint32_t number,
                                    std::string_view keyspace);

}  // namespace ostraka::gateway::auth
