// Users, roles and permissions of an etcd keyspace: the two entry points that the store calls.
//
// All rows of this folder start with kRowPrefix. Format: docs/formats/etcd-auth.md.
// Threads: pure functions over Rows.
#pragma once

#include "base/result.h"
#include "codec/etcd/command.h"
#include "codec/etcd/error.h"
#include "codec/etcd/messages.h"
#include "storage/etcd/rows.h"

#include <cstdint>
#include <string>

namespace ostraka::etcd::auth {

inline constexpr char kRowPrefix = 'a';

// Decides whether the caller may run a command of any kind. The store calls it before each command,
// and refuses the command with any result but Error::none. It reads no row for an internal caller,
// and one row while authentication is disabled. Errors: io_error, corruption.
[[nodiscard]] base::Result<Error> authorize(Rows& rows, const Command& command);

[[nodiscard]] constexpr bool is_auth_command(CommandKind kind) {
  const auto number = static_cast<std::uint8_t>(kind);
  return (number >= 20 && number < 40) || (number >= 120 && number < 150);
}

// Runs an authorized command for which is_auth_command() is true, and sets `body` to the body of
// its Reply. A refused command writes no row. No such command changes the revision of the keys.
// Errors: io_error, corruption.
[[nodiscard]] base::Result<Error> execute(Rows& rows, const Command& command,
                                          const ResponseHeader& header, std::string& body);

// Rises with each change of users or roles, and when authentication is disabled. Watches check
// their permissions again when it, or `is_enabled`, has changed.
struct State {
  bool is_enabled = false;
  std::uint64_t revision = 1;
  std::uint64_t enabled_at = 0;  // the revision at the last enabling; older tokens are invalid
  std::uint64_t user_count = 0;
  std::uint64_t role_count = 0;
};
// Reads one row. Errors: io_error, corruption.
[[nodiscard]] base::Result<State> read_state(Rows& rows);

}  // namespace ostraka::etcd::auth
