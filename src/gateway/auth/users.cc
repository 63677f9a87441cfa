#include "gateway/auth/users.h"

#include "base/digest/sha256.h"
#include "base/text/hex.h"
#include "gateway/auth/database_rules.h"
#include "gateway/auth/permissions.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <utility>

namespace ostraka::gateway::auth {
namespace {

constexpr std::string_view kUnknownCommand = "Unknown command or category name in ACL";
constexpr std::string_view kSyntax = "Syntax error";
constexpr std::size_t kHashDigits = 64;

std::string lower(base::ByteView text) {
  std::string out(text);
  std::ranges::transform(out, out.begin(), [](char c) {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  });
  return out;
}

bool is_hash(base::ByteView text) {
  return text.size() == kHashDigits && std::ranges::all_of(text, [](char c) {
           return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
         });
}

// The commands that a rule names after its '+' or '-'; empty if the name is unknown.
CommandSet commands_named(const CommandCatalog& catalog, std::string_view name) {
  return name == "@all" ? catalog.all() : catalog.named(name);
}

bool is_one_of(std::string_view word, std::initializer_list<std::string_view> args) {
  return std::ranges::find(args, word) != args.end();
}

// Rules from a file of a newer Redis or Valkey name commands that do not exist here. A misspelt
// category is still refused, because "-@dangerus" would leave many commands allowed.
bool may_exist_elsewhere(std::string_view name) {
  if (name.starts_with('@')) {
    return is_one_of(name, {"@bloom", "@cms", "@cuckoo", "@json", "@search", "@tdigest",
                            "@timeseries", "@topk"});
  }
  return name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._-|") == name.npos &&
         !name.starts_with('|') && !name.ends_with('|') && std::ranges::count(name, '|') <= 1;
}

// For "select|0" the command SELECT. None if the name has another form, or names a subcommand.
std::optional<CommandIndex> command_before_argument(const CommandCatalog& catalog,
                                                    std::string_view name) {
  const std::size_t bar = name.find('|');
  if (bar == name.npos || bar + 1 == name.size()) {
    return std::nullopt;
  }
  return catalog.find_leaf(name.substr(0, bar));
}

std::string change_commands(const CommandCatalog& catalog, User& user, base::ByteView rule) {
  const std::string text = lower(rule);
  const std::string_view name = std::string_view(text).substr(1);
  const CommandSet named = commands_named(catalog, name);
  if (const auto command = command_before_argument(catalog, name); command.has_value()) {
    if (rule[0] == '-') {
      return "a first argument can only be allowed: deny the command, then allow its arguments "
             "(-select +select|0)";
    }
    user.first_arguments.emplace_back(*command, name.substr(name.find('|') + 1));
  } else if (named.none() && !may_exist_elsewhere(name)) {
    return std::string(kUnknownCommand);
  }
  user.commands = rule[0] == '+' ? user.commands | named : user.commands & ~named;
  user.has_all_commands = user.commands == catalog.all();
  std::erase_if(user.first_arguments,
                [&named](const auto& allowed) { return named.test(allowed.first); });
  // This rule supersedes earlier rules for the same commands.
  std::erase_if(user.command_rules, [&](const std::string& earlier) {
    const std::string_view other = std::string_view(earlier).substr(1);
    return name == "@all" || other == name ||
           (other.starts_with(name) && other.substr(name.size()).starts_with('|'));
  });
  user.command_rules.push_back(text);
  return {};
}

// Adds the pattern of a rule such as "~a*" or "&a*", given without the prefix.
std::string add_pattern(base::ByteView pattern, bool& has_all, std::vector<std::string>& patterns,
                        std::string_view all, std::string_view reset) {
  if (pattern == "*") {
    has_all = true;
    patterns.clear();
    return {};
  }
  if (has_all) {
    return fmt::format(
        "Adding a pattern after the * pattern (or the '{}' flag) is not valid and does not have "
        "any effect. Try '{}' to start with an empty list of patterns",
        all, reset);
  }
  if (std::ranges::find(patterns, pattern) == patterns.end()) {
    patterns.emplace_back(pattern);
  }
  return {};
}

// Permissions for the same pattern accumulate: "%R~a %W~a" is "~a".
std::string add_key_pattern(User& user, base::ByteView pattern, bool reads, bool writes) {
  reads = std::erase(user.read_only_keys, pattern) != 0 || reads;
  writes = std::erase(user.write_only_keys, pattern) != 0 || writes;
  if ((reads && writes) || user.has_all_keys || std::ranges::count(user.keys, pattern) != 0) {
    const std::string error =
        add_pattern(pattern, user.has_all_keys, user.keys, "allkeys", "resetkeys");
    if (user.has_all_keys) {
      user.read_only_keys.clear();
      user.write_only_keys.clear();
    }
    return error;
  }
  (reads ? user.read_only_keys : user.write_only_keys).emplace_back(pattern);
  return {};
}

// "%R~a*", "%W~a*" or "%RW~a*".
std::string add_restricted_key_pattern(User& user, base::ByteView rule) {
  const std::size_t tilde = rule.find('~');
  const std::string access = lower(rule.substr(1, tilde - 1));
  if (tilde == rule.npos || access.empty() || access.find_first_not_of("rw") != access.npos) {
    return std::string(kSyntax);
  }
  return add_key_pattern(user, rule.substr(tilde + 1), access.contains('r'), access.contains('w'));
}

void add_password(User& user, std::string hash) {
  if (std::ranges::find(user.passwords, hash) == user.passwords.end()) {
    user.passwords.push_back(std::move(hash));
  }
  user.no_password = false;
  user.is_from_file = true;
}

std::string change_passwords(User& user, base::ByteView rule) {
  const base::ByteView given = rule.substr(1);
  const bool is_plain = rule[0] == '>' || rule[0] == '<';
  if (!is_plain && !is_hash(given)) {
    return "The password hash must be exactly 64 characters and contain only lowercase hexadecimal "
           "characters";
  }
  std::string hash = is_plain ? password_hash(given) : std::string(given);
  if (rule[0] == '>' || rule[0] == '#') {
    add_password(user, std::move(hash));
    return {};
  }
  return std::erase(user.passwords, hash) == 0
             ? "The password you are trying to remove from the user does not exist"
             : "";
}

// Applies a keyword rule. Returns false if `word` is not a keyword.
bool apply_keyword_rule(const CommandCatalog& catalog, User& user, std::string_view word) {
  if (word == "on" || word == "off") {
    user.is_on = word == "on";
  } else if (word == "nopass" || word == "resetpass") {
    user.no_password = word == "nopass";
    user.passwords.clear();
    user.is_from_file = true;
  } else if (word == "requirepass" && user.name == kDefaultUser) {
    user.no_password = true;
    user.passwords.clear();
    user.is_from_file = false;
  } else if (word == "alldbs" || word == "resetdbs") {
    user.has_all_databases = word == "alldbs";
    user.databases.clear();
    user.keyspaces.clear();
  } else if (word == "allkeys" || word == "resetkeys") {
    user.has_all_keys = word == "allkeys";
    user.keys.clear();
    user.read_only_keys.clear();
    user.write_only_keys.clear();
  } else if (word == "allchannels" || word == "resetchannels") {
    user.has_all_channels = word == "allchannels";
    user.channels.clear();
  } else if (word == "allcommands" || word == "nocommands") {
    static_cast<void>(change_commands(catalog, user, word == "allcommands" ? "+@all" : "-@all"));
  } else if (word == "reset") {
    user = {.name = user.name, .is_from_file = true};
  } else {
    // These only restate what always holds here: RESTORE checks its payload, and no user has
    // selectors.
    return is_one_of(word, {"sanitize-payload", "skip-sanitize-payload", "clearselectors"});
  }
  return true;
}

std::string set_role(User& user, std::string_view name) {
  for (const Role role : {Role::none, Role::viewer, Role::admin}) {
    if (name == name_of(role)) {
      user.role = role;
      return {};
    }
  }
  return "expected role=viewer, role=admin or role=none";
}

std::string patterns_of(char sign, bool has_all, const std::vector<std::string>& patterns) {
  if (has_all) {
    return fmt::format("{}*", sign);
  }
  std::string text;
  for (const std::string& pattern : patterns) {
    // Only a key pattern can be empty, and a lone "~" could not be loaded again.
    text += fmt::format("{}{}{}{}", text.empty() ? "" : " ", pattern.empty() ? "%RW" : "", sign,
                        pattern);
  }
  return text;
}

std::shared_ptr<User> make_default(const CommandCatalog& catalog) {
  return std::make_shared<User>(User{.name = std::string(kDefaultUser),
                                     .is_on = true,
                                     .no_password = true,
                                     .commands = catalog.all(),
                                     .has_all_commands = true,
                                     .command_rules = {"+@all"},
                                     .has_all_keys = true,
                                     .has_all_channels = true});
}

// Connections of a restricted `nopass` user have given no password. They must not inherit the
// permissions of a definition that requires a password.
bool would_gain_permissions_unauthenticated(const User& before, const User& after) {
  const bool keeps_node_password = !before.is_from_file && !after.is_from_file && after.is_on;
  return before.is_on && before.no_password && !before.may_run_all() && !keeps_node_password &&
         !(after.is_from_file && after.no_password && after.is_on);
}

// Adds the user that one line of the file defines. Returns an error text, or an empty string.
std::string read_line(const CommandCatalog& catalog, const std::vector<base::ByteView>& args,
                      Users::ByName& users) {
  if (lower(args[0]) != "user" || args.size() < 2) {
    return "a line begins with: user NAME";
  }
  auto user = std::make_shared<User>(User{.name = std::string(args[1]), .is_from_file = true});
  for (std::size_t i = 2; i < args.size(); ++i) {
    if (const std::string error = apply_rule(catalog, *user, args[i]); !error.empty()) {
      // A password must not reach the log.
      const bool is_secret = args[i][0] == '>' || args[i][0] == '<';
      return fmt::format("user {}, '{}': {}", args[1], is_secret ? args[i].substr(0, 1) : args[i],
                         error);
    }
  }
  return users.emplace(args[1], std::move(user)).second
             ? ""
             : fmt::format("user {} stands there twice", args[1]);
}

// Ignoring a rule could drop a restriction, so a rule that cannot be read disables the user.
std::shared_ptr<User> read_stored(const CommandCatalog& catalog, const std::string& name,
                                  base::ByteView rules) {
  auto user = std::make_shared<User>(User{.name = name, .is_from_file = true});
  for (const base::ByteView rule : permission_rules(rules)) {
    if (!apply_rule(catalog, *user, rule).empty()) {
      *user = {.name = name, .is_from_file = true};
      break;
    }
  }
  return user;
}

}  // namespace

std::vector<base::ByteView> permission_rules(base::ByteView text) {
  std::vector<base::ByteView> args;
  constexpr base::ByteView kBlanks = " \t\r";
  for (std::size_t at = text.find_first_not_of(kBlanks); at != base::ByteView::npos;) {
    const std::size_t end = std::min(text.find_first_of(kBlanks, at), text.size());
    args.push_back(text.substr(at, end - at));
    at = text.find_first_not_of(kBlanks, end);
  }
  return args;
}

std::string password_hash(base::ByteView password) {
  const base::Digest256 digest = base::sha256(password);
  return base::to_hex(base::as_bytes(digest));
}

std::string apply_rule(const CommandCatalog& catalog, User& user, base::ByteView rule) {
  const std::string word = lower(rule);
  if (apply_keyword_rule(catalog, user, word)) {
    return {};
  }
  if (word.starts_with("db=")) {
    return allow_databases(user, rule.substr(rule.find('=') + 1));
  }
  if (word.starts_with("keyspace=")) {
    return allow_keyspaces(user, rule.substr(rule.find('=') + 1));
  }
  if (word.starts_with("role=")) {
    return set_role(user, std::string_view(word).substr(word.find('=') + 1));
  }
  if (rule.size() < 2) {
    return std::string(kSyntax);
  }
  switch (rule[0]) {
    case '+':
    case '-':
      return change_commands(catalog, user, rule);
    case '>':
    case '<':
    case '#':
    case '!':
      return change_passwords(user, rule);
    case '~':
      return add_key_pattern(user, rule.substr(1), true, true);
    case '&':
      return add_pattern(rule.substr(1), user.has_all_channels, user.channels, "allchannels",
                         "resetchannels");
    case '%':
      return add_restricted_key_pattern(user, rule);
    case '(':
      return "selectors are not supported: give each set of rights a user of its own";
    default:
      return std::string(kSyntax);
  }
}

std::vector<std::string> unknown_rules_of(const CommandCatalog& catalog, const User& user) {
  std::vector<std::string> unknown;
  for (const std::string& rule : user.command_rules) {
    const std::string_view name = std::string_view(rule).substr(1);
    if (commands_named(catalog, name).none() &&
        !command_before_argument(catalog, name).has_value()) {
      unknown.push_back(rule);
    }
  }
  return unknown;
}

std::string keys_of(const User& user) {
  std::string text = patterns_of('~', user.has_all_keys, user.keys);
  for (const std::string& pattern : user.read_only_keys) {
    text.append(text.empty() ? "%R~" : " %R~").append(pattern);
  }
  for (const std::string& pattern : user.write_only_keys) {
    text.append(text.empty() ? "%W~" : " %W~").append(pattern);
  }
  return text;
}

std::string channels_of(const User& user) {
  return patterns_of('&', user.has_all_channels, user.channels);
}

std::string permissions_of(const User& user) {
  std::string text = keys_of(user);
  const std::string channels = channels_of(user);
  const std::string databases = databases_of(user);
  const std::string role =
      user.role == Role::none ? "" : fmt::format("role={}", name_of(user.role));
  for (const std::string_view part :
       {std::string_view(user.has_all_channels ? "" : "resetchannels"), std::string_view(channels),
        std::string_view(databases), std::string_view(role)}) {
    if (!part.empty()) {
      text.append(text.empty() ? "" : " ").append(part);
    }
  }
  return fmt::format("{}{}{}", text, text.empty() ? "" : " ", fmt::join(user.command_rules, " "));
}

std::string describe_user(const User& user) {
  std::string line = fmt::format("user {} {}", user.name, user.is_on ? "on" : "off");
  if (user.no_password) {
    line += " nopass";
  }
  for (const std::string& hash : user.passwords) {
    line += " #" + hash;
  }
  return line + " " + permissions_of(user);
}

Users::Users(const CommandCatalog& catalog) : catalog_(catalog) {
  users_.emplace(kDefaultUser, make_default(catalog_));
}

base::Status Users::load(base::ByteView text) {
  const auto bad = [](const std::string& what) {
    return base::fail(base::ErrorCode::invalid_argument, what);
  };
  if (text.size() > kFileBytesMax) {
    return bad(fmt::format("is longer than {} MB", kFileBytesMax >> 20));
  }
  ByName read;
  std::size_t number = 1;
  for (std::size_t at = 0; at < text.size(); ++number) {
    // A lone CR ends a line too; otherwise a comment would hide the rest of such a file.
    const std::size_t end = std::min(text.find_first_of("\r\n", at), text.size());
    const base::ByteView line = text.substr(at, end - at);
    const std::vector<base::ByteView> args = permission_rules(line);
    at = end + (text.substr(end).starts_with("\r\n") ? 2 : 1);
    if (args.empty() || args[0].starts_with('#')) {
      continue;
    }
    if (const std::string error = read_line(catalog_, args, read); !error.empty()) {
      return bad(fmt::format(
          "line {}: {}{}", number, error,
          line.contains("\u00a0") ? " (the line has a no-break space; use ordinary spaces)" : ""));
    }
  }
  has_file_ = true;
  replace(std::move(read));
  return {};
}

void Users::follow(const UserRules& stored, bool closes_changed) {
  if (has_file_ || stored == followed_) {
    return;
  }
  const auto is_unchanged = [&](const std::string& name) {
    const auto before = followed_.find(name);
    const auto now = stored.find(name);
    return before == followed_.end() ? now == stored.end()
                                     : now != stored.end() && now->second == before->second;
  };
  ByName read;
  for (const auto& [name, rules] : stored) {
    // Only changed rules are parsed, because a category takes a pass over all commands.
    read.emplace(name, is_unchanged(name) ? users_.at(name) : read_stored(catalog_, name, rules));
  }
  std::erase_if(users_, [&](const auto& entry) {
    const bool is_closed = closes_changed && !is_unchanged(entry.first);
    if (is_closed) {
      *entry.second = {.name = entry.first, .is_removed = true};
    }
    return is_closed;
  });
  followed_ = stored;
  replace(std::move(read));
}

void Users::replace(ByName read) {
  if (!read.contains(kDefaultUser)) {
    read.emplace(kDefaultUser, make_default(catalog_));
  }
  for (auto& [name, user] : users_) {  // updated in place: connections point to them
    const auto now = read.find(name);
    if (now != read.end() && now->second == user) {
      continue;
    }
    if (now == read.end() || would_gain_permissions_unauthenticated(*user, *now->second)) {
      *user = {.name = name, .is_removed = true};
    } else {
      *user = std::move(*now->second);
      now->second = user;
    }
  }
  users_ = std::move(read);
  ++version_;
}

void Users::set_node_user(const std::string& name, base::ByteView rules) {
  node_user_ = read_stored(catalog_, name, rules);
}

std::shared_ptr<const User> Users::find(base::ByteView name) const {
  if (node_user_ != nullptr && node_user_->name == name) {
    return node_user_;
  }
  const auto found = users_.find(name);
  return found == users_.end() ? nullptr : found->second;
}

}  // namespace ostraka::gateway::auth
