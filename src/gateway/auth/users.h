// Users and their permissions, in the format of Redis' aclfile. They come from such a file, or
// from the cluster's directory.
//
// One object for all client addresses of a node. Threads: the node's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "gateway/auth/command_catalog.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::gateway::auth {

// The user of a connection that has not authenticated.
inline constexpr std::string_view kDefaultUser = "default";

// What a user may do over HTTP. Each role includes the roles before it.
enum class Role : std::uint8_t { none, viewer, admin };

struct User {
  std::string name = {};
  bool is_on = false;
  bool no_password = false;
  std::vector<std::string> passwords = {};  // SHA-256, in 64 hexadecimal digits each
  CommandSet commands = {};
  bool has_all_commands = false;                       // `commands` is the whole catalog
  std::vector<std::string> command_rules = {"-@all"};  // the rules that produced `commands`
  // "+select|0": commands that are allowed only with this first argument, in lower case.
  std::vector<std::pair<CommandIndex, std::string>> first_arguments = {};
  bool has_all_keys = false;
  // Patterns: "~", "%R~" and "%W~". A pattern is in at most one of the three lists.
  std::vector<std::string> keys = {};
  std::vector<std::string> read_only_keys = {};
  std::vector<std::string> write_only_keys = {};
  bool has_all_channels = false;
  std::vector<std::string> channels = {};
  bool has_all_databases = true;  // otherwise only those in the two lists
  std::vector<std::uint32_t> databases = {};
  std::vector<std::string> keyspaces = {};
  Role role = Role::none;
  bool is_from_file = false;  // false: the default user, while it has the node's password
  bool is_removed = false;    // connections keep their user until they close

  [[nodiscard]] bool may_run(CommandIndex command) const { return commands.test(command); }
  [[nodiscard]] bool may_run_all() const {
    return has_all_keys && has_all_channels && has_all_commands && has_all_databases;
  }
};

// Applies one ACL rule, such as "+get" or "~cache:*". Returns Redis' error text, or an empty
// string.
[[nodiscard]] std::string apply_rule(const CommandCatalog& catalog, User& user,
                                     base::ByteView rule);
// The rules that name a command or category that this program lacks. They have no effect.
[[nodiscard]] std::vector<std::string> unknown_rules_of(const CommandCatalog& catalog,
                                                        const User& user);
// The user's command, key and channel rules, separated by spaces, in the syntax of apply_rule().
[[nodiscard]] std::string permissions_of(const User& user);
// Splits a line of the ACL file, or the output of permissions_of(), into rules.
[[nodiscard]] std::vector<base::ByteView> permission_rules(base::ByteView text);
// The user's complete line in ACL file syntax.
[[nodiscard]] std::string describe_user(const User& user);
// The hash as it appears after '#' in a rule.
[[nodiscard]] std::string password_hash(base::ByteView password);
// Keys as "~a ~b", channels as "&a &b".
[[nodiscard]] std::string keys_of(const User& user);
[[nodiscard]] std::string channels_of(const User& user);

// Name -> rules, as the cluster stores users (user_changes.h).
using UserRules = std::map<std::string, std::string, std::less<>>;

class Users {
 public:
  static constexpr std::size_t kFileBytesMax = std::size_t{4} << 20;
  using ByName = std::map<std::string, std::shared_ptr<User>, std::less<>>;

  // Starts with only the default user, which has all permissions. `catalog` must outlive this
  // object.
  explicit Users(const CommandCatalog& catalog);
  // Replaces all users with the contents of an ACL file. Error: invalid_argument, which names the
  // line; nothing changes in that case. Connections get their user's new permissions with their
  // next command, except that connections of a restricted `nopass` user are closed when the user
  // stops being `nopass`.
  [[nodiscard]] base::Status load(base::ByteView text);
  // Replaces all users with the cluster's, as load() does. Does nothing after load(). With
  // `closes_changed`, the connections of every user whose rules change are closed. A user whose
  // rules this release cannot read is disabled.
  void follow(const UserRules& stored, bool closes_changed);
  // Defines the user with which the node's own tools log in. No change of the other users affects
  // it, and all() does not list it.
  void set_node_user(const std::string& name, base::ByteView rules);
  [[nodiscard]] bool has_file() const { return has_file_; }
  // Returns null if there is no such user.
  [[nodiscard]] std::shared_ptr<const User> find(base::ByteView name) const;
  [[nodiscard]] const ByName& all() const { return users_; }
  // Changes with each load() and follow().
  [[nodiscard]] std::uint64_t version() const { return version_; }

 private:
  void replace(ByName read);

  const CommandCatalog& catalog_;
  ByName users_;
  UserRules followed_;
  bool has_file_ = false;
  std::uint64_t version_ = 1;
  std::shared_ptr<const User> node_user_;
};

}  // namespace ostraka::gateway::auth
