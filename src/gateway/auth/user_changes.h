// Changes to the cluster's users.
//
// The node that receives a request turns it into lines of text, in which passwords are already
// hashed. The leader of the meta shard applies the lines to the users that it has just read, so
// concurrent changes to one user accumulate. Format: docs/formats/access.md.
// Threads: pure functions. Errors: invalid_argument, whose context contains no password.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "gateway/auth/users.h"

#include <cstddef>
#include <span>
#include <string>

namespace ostraka::gateway::auth {

// Every change rewrites all users in one log entry, and every node keeps them in memory.
inline constexpr std::size_t kUsersMax = 1000;
inline constexpr std::size_t kUserNameBytesMax = 128;
inline constexpr std::size_t kUserRulesBytesMax = std::size_t{16} << 10;
inline constexpr std::size_t kUsersBytesMax = std::size_t{512} << 10;

// Creates the user if necessary, and applies the rules to it.
[[nodiscard]] base::Result<std::string> change_to_set(base::ByteView name,
                                                      std::span<const base::ByteView> rules);
[[nodiscard]] base::Result<std::string> change_to_delete(std::span<const base::ByteView> names);
// Creates or replaces each user of an ACL file, and keeps the other users.
[[nodiscard]] base::Result<std::string> change_to_import(const CommandCatalog& catalog,
                                                         base::ByteView acl_file);

// Returns the number of deleted users. After an error, `users` is unchanged.
[[nodiscard]] base::Result<std::size_t> apply_changes(const CommandCatalog& catalog,
                                                      base::ByteView changes, UserRules& users);

// The rules that recreate the user.
[[nodiscard]] std::string stored_rules_of(const User& user);
// Valid rules, without passwords and their hashes.
[[nodiscard]] std::string without_passwords(std::span<const base::ByteView> rules);

}  // namespace ostraka::gateway::auth
