#include "gateway/resp/internal/rights.h"

#include "base/glob.h"
#include "gateway/resp/internal/key_specs.h"
#include "gateway/resp/internal/publishing.h"

#include <fmt/format.h>

#include <algorithm>

namespace ostraka::gateway::resp {
namespace {

bool matches_any(const std::vector<std::string>& patterns, base::ByteView text) {
  return std::ranges::any_of(
      patterns, [text](const std::string& pattern) { return base::glob_matches(pattern, text); });
}

// SORT … BY w_* GET o_*: keys made of what is sorted, which nobody knows before it runs.
base::ByteView pattern_of_sort(const CommandSpec& spec, Arguments words) {
  if (spec.id != CommandId::sort && spec.id != CommandId::sort_ro) {
    return {};
  }
  for (std::size_t i = 2; i + 1 < words.size(); ++i) {
    const bool names_keys =
        equals_ignoring_case(words[i], "by") || equals_ignoring_case(words[i], "get");
    if (names_keys && words[i + 1].find('*') != base::ByteView::npos) {
      return words[i + 1];
    }
  }
  return {};
}

// As in Redis, a single pattern must grant all that the command does to the key.
bool may_access(const User& user, const CommandSpec& spec, Arguments words, base::ByteView key,
                bool is_first_key) {
  if (matches_any(user.keys, key)) {
    return true;
  }
  const KeyAccess access = key_access(spec, words, is_first_key);
  return (!access.writes && matches_any(user.read_only_keys, key)) ||
         (!access.reads && matches_any(user.write_only_keys, key));
}

bool is_first_argument_allowed(const User& user, const CommandSpec& spec, Arguments words) {
  return words.size() > 1 && std::ranges::any_of(user.first_arguments, [&](const auto& allowed) {
           return allowed.first == spec.id && equals_ignoring_case(words[1], allowed.second);
         });
}

MissingRight missing_key(const User& user, const CommandSpec& spec, Arguments words) {
  const KeyPositions keys = key_positions(spec, words);
  for (std::size_t i = keys.first; keys.first != 0 && i <= keys.last; i = keys.next(i)) {
    if (!may_access(user, spec, words, words[i], i == keys.first)) {
      return {.any = true, .right = Right::key, .object = words[i]};
    }
  }
  const base::ByteView pattern = pattern_of_sort(spec, words);
  const bool reads_all = std::ranges::count(user.read_only_keys, "*") != 0;
  return {.any = !pattern.empty() && !reads_all, .right = Right::key, .object = pattern};
}

MissingRight missing_channel(const User& user, const CommandSpec& spec, Arguments words) {
  const bool is_pattern = spec.id == CommandId::psubscribe;
  std::size_t last = 0;
  if (publishes(spec.id)) {
    last = 1;
  } else if (is_pattern || spec.id == CommandId::subscribe || spec.id == CommandId::ssubscribe) {
    last = words.size() - 1;
  }
  for (std::size_t i = 1; i <= last; ++i) {
    if (!may_listen(user, words[i], is_pattern)) {
      return {.any = true, .right = Right::channel, .object = words[i]};
    }
  }
  return {};
}

}  // namespace

MissingRight missing_right(const User& user, const CommandSpec& spec, Arguments words) {
  if (is_allowed_unauthenticated(spec.id)) {
    return {};
  }
  if (!user.may_run(spec.id) && !is_first_argument_allowed(user, spec, words)) {
    return {.any = true, .right = Right::command, .object = spec.name};
  }
  if (!user.has_all_keys) {
    if (const MissingRight missing = missing_key(user, spec, words); missing.any) {
      return missing;
    }
  }
  return user.has_all_channels ? MissingRight() : missing_channel(user, spec, words);
}

// A pattern is not compared as one: it could match what the user's own patterns do not.
bool may_listen(const User& user, base::ByteView channel, bool is_pattern) {
  return user.has_all_channels ||
         (is_pattern ? std::ranges::find(user.channels, channel) != user.channels.end()
                     : matches_any(user.channels, channel));
}

std::string refusal_to_client(const MissingRight& missing) {
  switch (missing.right) {
    case Right::command:
      return fmt::format("NOPERM this user has no permissions to run the '{}' command",
                         missing.object);
    case Right::key:
      return "NOPERM this user has no permissions to access one of the keys used as arguments";
    case Right::channel:
      break;
  }
  return "NOPERM this user has no permissions to access one of the channels used as arguments";
}

std::string refusal_to_script(const MissingRight& missing) {
  switch (missing.right) {
    case Right::command:
      return "ERR The user executing the script can't run this command or subcommand";
    case Right::key:
      return "ERR The user executing the script can't access at least one of the keys mentioned in "
             "the command arguments";
    case Right::channel:
      break;
  }
  return "ERR The user executing the script can't publish to the channel mentioned in the command";
}

std::string refusal_when_tried(const MissingRight& missing) {
  switch (missing.right) {
    case Right::command:
      return fmt::format("This user has no permissions to run the '{}' command", missing.object);
    case Right::key:
      return fmt::format("This user has no permissions to access the '{}' key", missing.object);
    case Right::channel:
      break;
  }
  return fmt::format("This user has no permissions to access the '{}' channel", missing.object);
}

}  // namespace ostraka::gateway::resp
