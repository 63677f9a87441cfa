// The rows of users and roles. Format: docs/formats/etcd-auth.md.
//
// Errors of all functions that read: io_error, corruption, format_unknown. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/etcd/auth_messages.h"
#include "storage/etcd/auth/auth.h"
#include "storage/etcd/rows.h"

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::etcd::auth {

// The name of the administrator and of the role that permits everything.
inline constexpr base::ByteView kRoot = "root";

// These limits bound the work of a permission check and of deleting a role. They decide the outcome
// of logged commands, so a change needs a new cluster version.
inline constexpr std::size_t kUsersMax = 10'000;
inline constexpr std::size_t kRolesMax = 10'000;
inline constexpr std::size_t kRolesPerUserMax = 64;
inline constexpr std::size_t kRoleBytesMax = std::size_t{64} << 10;

struct UserRecord {
  bool has_no_password = false;         // identified only by a certificate, or by another API
  std::string credentials = {};         // encoded; empty if no password can match
  std::vector<std::string> roles = {};  // sorted

  [[nodiscard]] bool has_role(base::ByteView role) const;
};

// Sorted by key; permissions with the same key are in the order of their grants.
using Permissions = std::vector<Permission>;

enum class Table : char { roles = 'r', users = 'u' };

void write_state(Rows& rows, const State& state);

[[nodiscard]] base::Result<std::optional<UserRecord>> read_user(Rows& rows, base::ByteView name);
void write_user(Rows& rows, base::ByteView name, const UserRecord& user);

[[nodiscard]] base::Result<std::optional<Permissions>> read_role(Rows& rows, base::ByteView name);
// Returns false, and writes nothing, if the row would exceed kRoleBytesMax.
[[nodiscard]] bool write_role(Rows& rows, base::ByteView name, const Permissions& permissions);

// Whether the row, which `rows` has just stored, is one that the functions above can read.
[[nodiscard]] bool is_readable_row(Rows& rows, base::ByteView key);

void remove_record(Rows& rows, Table table, base::ByteView name);
// In ascending order.
[[nodiscard]] base::Result<std::vector<std::string>> list_names(Rows& rows, Table table);

}  // namespace ostraka::etcd::auth
