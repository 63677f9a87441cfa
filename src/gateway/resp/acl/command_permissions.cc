#include "gateway/resp/acl/command_permissions.h"

#include "gateway/resp/acl/command_catalog.h"
#include "gateway/resp/command/key_specs.h"
#include "gateway/resp/pubsub/publishing.h"

#include <fmt/format.h>

#include <algorithm>

namespace ostraka::gateway::resp {
namespace {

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

bool may_access(const auth::User& user, const CommandSpec& spec, Arguments words,
                base::ByteView key, bool is_first_key) {
  if (auth::has_full_access(user, key)) {
    return true;
  }
  const KeyAccess access = key_access(spec, words, is_first_key);
  return auth::has_restricted_access(user, key, access.reads, access.writes);
}

bool is_first_argument_allowed(const auth::User& user, const CommandSpec& spec, Arguments words) {
  return words.size() > 1 && std::ranges::any_of(user.first_arguments, [&](const auto& allowed) {
           return allowed.first == catalog_index(spec.id) &&
                  equals_ignoring_case(words[1], allowed.second);
         });
}

auth::MissingRight missing_key(const auth::User& user, const CommandSpec& spec, Arguments words) {
  const KeyPositions keys = key_positions(spec, words);
  for (std::size_t i = keys.first; keys.first != 0 && i <= keys.last; i = keys.next(i)) {
    if (!may_access(user, spec, words, words[i], i == keys.first)) {
      return {.any = true, .right = auth::Right::key, .object = words[i]};
    }
  }
  const base::ByteView pattern = pattern_of_sort(spec, words);
  const bool reads_all = std::ranges::count(user.read_only_keys, "*") != 0;
  return {.any = !pattern.empty() && !reads_all, .right = auth::Right::key, .object = pattern};
}

auth::MissingRight missing_channel(const auth::User& user, const CommandSpec& spec,
                                   Arguments words) {
  const bool is_pattern = spec.id == CommandId::psubscribe;
  std::size_t last = 0;
  if (publishes(spec.id)) {
    last = 1;
  } else if (is_pattern || spec.id == CommandId::subscribe || spec.id == CommandId::ssubscribe) {
    last = words.size() - 1;
  }
  for (std::size_t i = 1; i <= last; ++i) {
    if (!auth::may_listen(user, words[i], is_pattern)) {
      return {.any = true, .right = auth::Right::channel, .object = words[i]};
    }
  }
  return {};
}

}  // namespace

auth::MissingRight missing_right(const auth::User& user, const CommandSpec& spec, Arguments words) {
  if (is_allowed_unauthenticated(spec.id)) {
    return {};
  }
  if (!user.may_run(catalog_index(spec.id)) && !is_first_argument_allowed(user, spec, words)) {
    return {.any = true, .right = auth::Right::command, .object = spec.name};
  }
  if (!user.has_all_keys) {
    if (const auth::MissingRight missing = missing_key(user, spec, words); missing.any) {
      return missing;
    }
  }
  return user.has_all_channels ? auth::MissingRight() : missing_channel(user, spec, words);
}

std::string refusal_to_client(const auth::MissingRight& missing) {
  switch (missing.right) {
    case auth::Right::command:
      return fmt::format("NOPERM this user has no permissions to run the '{}' command",
                         missing.object);
    case auth::Right::key:
      return "NOPERM this user has no permissions to access one of the keys used as arguments";
    case auth::Right::channel:
      break;
  }
  return "NOPERM this user has no permissions to access one of the channels used as arguments";
}

std::string refusal_to_script(const auth::MissingRight& missing) {
  switch (missing.right) {
    case auth::Right::command:
      return "ERR The user executing the script can't run this command or subcommand";
    case auth::Right::key:
      return "ERR The user executing the script can't access at least one of the keys mentioned in "
             "the command arguments";
    case auth::Right::channel:
      break;
  }
  return "ERR The user executing the script can't publish to the channel mentioned in the command";
}

std::string refusal_when_tried(const auth::MissingRight& missing) {
  switch (missing.right) {
    case auth::Right::command:
      return fmt::format("This user has no permissions to run the '{}' command", missing.object);
    case auth::Right::key:
      return fmt::format("This user has no permissions to access the '{}' key", missing.object);
    case auth::Right::channel:
      break;
  }
  return fmt::format("This user has no permissions to access the '{}' channel", missing.object);
}

}  // namespace ostraka::gateway::resp
