#include "gateway/auth/permissions.h"

#include "base/digest/sha256.h"
#include "base/glob.h"

#include <algorithm>
#include <string>
#include <vector>

namespace ostraka::gateway::auth {
namespace {

bool matches_any(const std::vector<std::string>& patterns, base::ByteView text) {
  return std::ranges::any_of(
      patterns, [text](const std::string& pattern) { return base::glob_matches(pattern, text); });
}

}  // namespace

std::string_view name_of(Permission right) {
  switch (right) {
    case Permission::command:
      return "command";
    case Permission::key:
      return "key";
    case Permission::database:
      return "database";
    case Permission::channel:
      break;
  }
  return "channel";
}

std::string_view name_of(Role role) {
  switch (role) {
    case Role::viewer:
      return "viewer";
    case Role::admin:
      return "admin";
    case Role::none:
      break;
  }
  return "none";
}

bool is_password_of(const User& user, base::ByteView node_password, base::ByteView password) {
  const std::string hash = password_hash(password);
  if (!user.is_from_file) {
    return node_password.empty() ||
           base::equal_in_constant_time(password_hash(node_password), hash);
  }
  return user.no_password || std::ranges::any_of(user.passwords, [&](const auto& known) {
           return base::equal_in_constant_time(known, hash);
         });
}

bool has_full_access(const User& user, base::ByteView key) { return matches_any(user.keys, key); }

bool has_restricted_access(const User& user, base::ByteView key, bool reads, bool writes) {
  return (!writes && matches_any(user.read_only_keys, key)) ||
         (!reads && matches_any(user.write_only_keys, key));
}

// A subscription pattern must equal one of the user's patterns. Glob-matching it would allow
// patterns that cover channels the user may not read.
bool may_subscribe(const User& user, base::ByteView channel, bool is_pattern) {
  return user.has_all_channels ||
         (is_pattern ? std::ranges::find(user.channels, channel) != user.channels.end()
                     : matches_any(user.channels, channel));
}

}  // namespace ostraka::gateway::auth
