#include "gateway/auth/user_changes.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::gateway::auth {
namespace {

// The default user before its first change.
constexpr std::string_view kInitialDefaultRules = "on requirepass ~* &* +@all";
constexpr std::size_t kQuotedRuleBytesMax = 128;

std::unexpected<base::Error> invalid(std::string text) {
  return base::fail(base::ErrorCode::invalid_argument, std::move(text));
}

// A blank would split the word into two rules, and a line break would begin another change.
bool is_one_word(base::ByteView word) {
  return !word.empty() && std::ranges::none_of(word, [](char c) {
    return static_cast<unsigned char>(c) <= ' ' || c == '\x7f';
  });
}

bool is_password_rule(base::ByteView rule) {
  return !rule.empty() && base::ByteView("><#!").contains(rule.front());
}

base::Status check_user_name(base::ByteView name) {
  if (!is_one_word(name)) {
    return invalid("Usernames can't be empty or contain spaces or control characters");
  }
  // Otherwise a command that lacks the name would store the password in clear text.
  if (name.starts_with('>')) {
    return invalid("Usernames can't begin with '>'");
  }
  return name.size() <= kUserNameBytesMax
             ? base::Status()
             : invalid(fmt::format("Usernames can't be longer than {} bytes", kUserNameBytesMax));
}

std::unexpected<base::Error> rule_error(base::ByteView rule, std::string_view reason) {
  return invalid(fmt::format("Error in ACL SETUSER modifier '{}': {}",
                             rule.substr(0, is_password_rule(rule) ? 1 : kQuotedRuleBytesMax),
                             reason));
}

// An ACL file may name commands of a newer Redis. In a typed command such a name is more likely a
// mistake, and "-flushal" would leave FLUSHALL allowed.
bool names_unknown_command(const CommandCatalog& catalog, base::ByteView rule) {
  User probe;
  return (rule.starts_with('+') || rule.starts_with('-')) &&
         apply_rule(catalog, probe, rule).empty() && !unknown_rules_of(catalog, probe).empty();
}

// `words`: "set" or "put", the name, and the rules.
base::Status apply_definition(const CommandCatalog& catalog, std::span<const base::ByteView> words,
                              UserRules& users) {
  OSTRAKA_TRY(check_user_name(words[1]));
  User user{.name = std::string(words[1]), .is_from_file = true};
  const bool is_incremental = words[0] == "set";
  base::ByteView before = user.name == kDefaultUser ? kInitialDefaultRules : "";
  if (const auto stored = users.find(user.name); stored != users.end()) {
    before = stored->second;
  }
  for (const base::ByteView rule : permission_rules(is_incremental ? before : "")) {
    if (const std::string error = apply_rule(catalog, user, rule); !error.empty()) {
      return rule_error(rule, error);
    }
  }
  for (const base::ByteView rule : words.subspan(2)) {
    if (is_incremental && names_unknown_command(catalog, rule)) {
      return rule_error(rule, "Unknown command or category name in ACL");
    }
    if (const std::string error = apply_rule(catalog, user, rule); !error.empty()) {
      return rule_error(rule, error);
    }
  }
  std::string rules = stored_rules_of(user);
  if (rules.size() > kUserRulesBytesMax) {
    return invalid(fmt::format("the rules of a user are limited to {} bytes", kUserRulesBytesMax));
  }
  users[user.name] = std::move(rules);
  return {};
}

base::Status check_user_limits(const UserRules& users) {
  std::size_t bytes = 0;
  for (const auto& [name, rules] : users) {
    bytes += name.size() + rules.size();
  }
  if (users.size() > kUsersMax || bytes > kUsersBytesMax) {
    return invalid(fmt::format("a cluster is limited to {} users, with {} KB of rules in all",
                               kUsersMax, kUsersBytesMax >> 10));
  }
  return {};
}

// Requires a valid ACL file.
bool defines_default_user(base::ByteView acl_file) {
  while (!acl_file.empty()) {
    const base::ByteView line = acl_file.substr(0, acl_file.find_first_of("\r\n"));
    acl_file.remove_prefix(std::min(line.size() + 1, acl_file.size()));
    const std::vector<base::ByteView> words = permission_rules(line);
    if (words.size() >= 2 && !words[0].starts_with('#') && words[1] == kDefaultUser) {
      return true;
    }
  }
  return false;
}

}  // namespace

base::Result<std::string> change_to_set(base::ByteView name,
                                        std::span<const base::ByteView> rules) {
  OSTRAKA_TRY(check_user_name(name));
  std::string line = fmt::format("set {}", name);
  for (const base::ByteView rule : rules) {
    if (rule.starts_with('>') || rule.starts_with('<')) {
      line += (rule.front() == '>' ? " #" : " !") + password_hash(rule.substr(1));
    } else if (rule.starts_with('(')) {
      return rule_error("(", "selectors are not supported");
    } else if (is_one_word(rule)) {
      line.append(" ").append(rule);
    } else if (!rule.empty()) {
      // Only the first word is quoted, because the others may include a password.
      return rule_error(rule.substr(0, rule.find_first_of(" \t\r\n")), "Syntax error");
    }
    if (line.size() > kUserRulesBytesMax) {
      return invalid(
          fmt::format("the rules of a user are limited to {} bytes", kUserRulesBytesMax));
    }
  }
  return line + "\n";
}

base::Result<std::string> change_to_delete(std::span<const base::ByteView> names) {
  if (names.size() > kUsersMax) {
    return invalid(fmt::format("at most {} users can be deleted at once", kUsersMax));
  }
  std::string lines;
  for (const base::ByteView name : names) {
    if (name == kDefaultUser) {
      return invalid("The 'default' user cannot be removed");
    }
    if (check_user_name(name).has_value()) {  // otherwise there is no such user
      lines += fmt::format("delete {}\n", name);
    }
  }
  return lines;
}

base::Result<std::string> change_to_import(const CommandCatalog& catalog, base::ByteView acl_file) {
  Users read(catalog);
  OSTRAKA_TRY(read.load(acl_file));
  std::string lines;
  for (const auto& [name, user] : read.all()) {
    OSTRAKA_TRY(check_user_name(name));
    // load() adds the initial default user to a file that lacks it.
    if (name != kDefaultUser || defines_default_user(acl_file)) {
      lines += fmt::format("put {} {}\n", name, stored_rules_of(*user));
    }
  }
  return lines;
}

base::Result<std::size_t> apply_changes(const CommandCatalog& catalog, base::ByteView changes,
                                        UserRules& users) {
  UserRules changed = users;
  std::size_t deleted = 0;
  while (!changes.empty()) {
    const base::ByteView line = changes.substr(0, changes.find('\n'));
    changes.remove_prefix(std::min(line.size() + 1, changes.size()));
    const std::vector<base::ByteView> words = permission_rules(line);
    if (words.size() == 2 && words[0] == "delete" && words[1] != kDefaultUser) {
      deleted += changed.erase(std::string(words[1]));
    } else if (words.size() >= 2 && (words[0] == "set" || words[0] == "put")) {
      OSTRAKA_TRY(apply_definition(catalog, words, changed));
    } else {
      return invalid("the change of users is malformed");
    }
  }
  OSTRAKA_TRY(check_user_limits(changed));
  users = std::move(changed);
  return deleted;
}

std::string stored_rules_of(const User& user) {
  std::string rules = user.is_on ? "on" : "off";
  if (!user.is_from_file) {
    rules += " requirepass";
  } else if (user.no_password) {
    rules += " nopass";
  }
  for (const std::string& hash : user.passwords) {
    rules += " #" + hash;
  }
  return rules + " " + permissions_of(user);
}

std::string without_passwords(std::span<const base::ByteView> rules) {
  std::string text;
  for (const base::ByteView rule : rules) {
    if (!is_password_rule(rule)) {
      text.append(text.empty() ? "" : " ").append(rule);
    }
  }
  return text;
}

}  // namespace ostraka::gateway::auth
