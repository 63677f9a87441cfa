#include "storage/etcd/auth/records.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace ostraka::etcd::auth {
namespace {

constexpr std::uint8_t kRecordVersion = 1;
constexpr char kStateRowBytes[] = {kRowPrefix, 's'};
constexpr base::ByteView kStateRow(kStateRowBytes, sizeof kStateRowBytes);

std::string row_of(Table table, base::ByteView name) {
  std::string key{kRowPrefix, static_cast<char>(table)};
  key += name;
  return key;
}

base::Status check_version(base::Reader& in) {
  if (in.u8() != kRecordVersion && in.ok()) {
    return base::fail(base::ErrorCode::format_unknown, "a row of etcd users and roles");
  }
  return {};
}

base::Status check_end(const base::Reader& in) {
  if (!in.finished()) {
    return base::fail(base::ErrorCode::corruption, "a row of etcd users and roles");
  }
  return {};
}

}  // namespace

bool UserRecord::has_role(base::ByteView role) const {
  return std::ranges::binary_search(roles, role, std::less<>());
}

base::Result<State> read_state(Rows& rows) {
  std::string value;
  OSTRAKA_ASSIGN(const bool exists, rows.get(kStateRow, value));
  if (!exists) {
    return State();
  }
  base::Reader in(value);
  OSTRAKA_TRY(check_version(in));
  const State state{.is_enabled = in.u8() != 0,
                    .revision = in.varint(),
                    .enabled_at = in.varint(),
                    .user_count = in.varint(),
                    .role_count = in.varint()};
  OSTRAKA_TRY(check_end(in));
  return state;
}

void write_state(Rows& rows, const State& state) {
  std::string value;
  base::Writer out(value);
  out.u8(kRecordVersion);
  out.u8(state.is_enabled ? 1 : 0);
  out.varint(state.revision);
  out.varint(state.enabled_at);
  out.varint(state.user_count);
  out.varint(state.role_count);
  rows.put(kStateRow, value);
}

base::Result<std::optional<UserRecord>> read_user(Rows& rows, base::ByteView name) {
  std::string value;
  OSTRAKA_ASSIGN(const bool exists, rows.get(row_of(Table::users, name), value));
  if (!exists) {
    return std::nullopt;
  }
  base::Reader in(value);
  OSTRAKA_TRY(check_version(in));
  UserRecord user{.has_no_password = in.u8() != 0, .credentials = std::string(in.bytes())};
  while (in.remaining() > 0) {
    user.roles.emplace_back(in.bytes());
  }
  OSTRAKA_TRY(check_end(in));
  return user;
}

void write_user(Rows& rows, base::ByteView name, const UserRecord& user) {
  std::string value;
  base::Writer out(value);
  out.u8(kRecordVersion);
  out.u8(user.has_no_password ? 1 : 0);
  out.bytes(user.credentials);
  for (const std::string& role : user.roles) {
    out.bytes(role);
  }
  rows.put(row_of(Table::users, name), value);
}

base::Result<std::optional<Permissions>> read_role(Rows& rows, base::ByteView name) {
  std::string value;
  OSTRAKA_ASSIGN(const bool exists, rows.get(row_of(Table::roles, name), value));
  if (!exists) {
    return std::nullopt;
  }
  base::Reader in(value);
  OSTRAKA_TRY(check_version(in));
  Permissions permissions;
  while (in.remaining() > 0) {
    permissions.push_back({.perm_type = static_cast<PermissionType>(in.u8()),
                           .key = std::string(in.bytes()),
                           .range_end = std::string(in.bytes())});
  }
  OSTRAKA_TRY(check_end(in));
  return permissions;
}

bool write_role(Rows& rows, base::ByteView name, const Permissions& permissions) {
  std::string value;
  base::Writer out(value);
  out.u8(kRecordVersion);
  for (const Permission& permission : permissions) {
    out.u8(static_cast<std::uint8_t>(permission.perm_type));
    out.bytes(permission.key);
    out.bytes(permission.range_end);
  }
  if (value.size() > kRoleBytesMax) {
    return false;
  }
  rows.put(row_of(Table::roles, name), value);
  return true;
}

bool is_readable_row(Rows& rows, base::ByteView key) {
  if (key == kStateRow) {
    // No token can carry the revision 0, so the revision must neither be 0 nor wrap around.
    constexpr std::uint64_t kRevisionMax = std::uint64_t{1} << 62;
    const base::Result<State> state = read_state(rows);
    return state.has_value() && state->revision != 0 && state->revision <= kRevisionMax;
  }
  if (const std::string prefix = row_of(Table::users, {}); key.starts_with(prefix)) {
    return read_user(rows, key.substr(prefix.size())).has_value();
  }
  const std::string prefix = row_of(Table::roles, {});
  return key.starts_with(prefix) && read_role(rows, key.substr(prefix.size())).has_value();
}

void remove_record(Rows& rows, Table table, base::ByteView name) {
  rows.remove(row_of(table, name));
}

base::Result<std::vector<std::string>> list_names(Rows& rows, Table table) {
  const std::string lower = row_of(table, {});
  std::string upper = lower;
  ++upper.back();
  std::vector<std::string> names;
  OSTRAKA_TRY(rows.scan(lower, upper, Direction::forward,
                        [&](base::ByteView key, base::ByteView /*value*/) {
                          names.emplace_back(key.substr(lower.size()));
                          return true;
                        }));
  return names;
}

}  // namespace ostraka::etcd::auth
