#include "gateway/resp/acl/command_permissions.h"

#include "gateway/resp/acl/command_catalog.h"
#include "gateway/resp/acl/database_permissions.h"
#include "gateway/resp/command/key_specs.h"
#include "gateway/resp/database/databases.h"
#include "gateway/resp/pubsub/publishing.h"

#include <fmt/format.h>

#include <algorithm>

namespace ostraka::gateway::resp {
namespace {

// SORT … BY w_* GET o_* derives keys from the sorted elements, so they are unknown in advance.
base::ByteView pattern_of_sort(const CommandSpec& spec, Arguments args) {
  if (spec.id != CommandId::sort && spec.id != CommandId::sort_ro) {
    return {};
  }
  for (std::size_t i = 2; i + 1 < args.size(); ++i) {
    const bool names_keys =
        equals_ignoring_case(args[i], "by") || equals_ignoring_case(args[i], "get");
    if (names_keys && args[i + 1].find('*') != base::ByteView::npos) {
      return args[i + 1];
    }
  }
  return {};
}

bool may_access(const auth::User& user, const CommandSpec& spec, Arguments args, base::ByteView key,
                bool is_first_key) {
  if (auth::has_full_access(user, key)) {
    return true;
  }
  const KeyAccess access = key_access(spec, args, is_first_key);
  return auth::has_restricted_access(user, key, access.reads, access.writes);
}

bool is_first_argument_allowed(const auth::User& user, const CommandSpec& spec, Arguments args) {
  return args.size() > 1 && std::ranges::any_of(user.first_arguments, [&](const auto& allowed) {
           return allowed.first == catalog_index(spec.id) &&
                  equals_ignoring_case(args[1], allowed.second);
         });
}

auth::MissingPermission missing_key(const auth::User& user, const CommandSpec& spec,
                                    Arguments args) {
  const KeyPositions keys = key_positions(spec, args);
  for (std::size_t i = keys.first; keys.first != 0 && i <= keys.last; i = keys.next(i)) {
    if (!may_access(user, spec, args, args[i], i == keys.first)) {
      return {.any = true, .right = auth::Permission::key, .object = args[i]};
    }
  }
  const base::ByteView pattern = pattern_of_sort(spec, args);
  const bool reads_all = std::ranges::count(user.read_only_keys, "*") != 0;
  return {.any = !pattern.empty() && !reads_all, .right = auth::Permission::key, .object = pattern};
}

auth::MissingPermission missing_channel(const auth::User& user, const CommandSpec& spec,
                                        Arguments args) {
  const bool is_pattern = spec.id == CommandId::psubscribe;
  std::size_t last = 0;
  if (publishes(spec.id)) {
    last = 1;
  } else if (is_pattern || spec.id == CommandId::subscribe || spec.id == CommandId::ssubscribe) {
    last = args.size() - 1;
  }
  for (std::size_t i = 1; i <= last; ++i) {
    if (!auth::may_subscribe(user, args[i], is_pattern)) {
      return {.any = true, .right = auth::Permission::channel, .object = args[i]};
    }
  }
  return {};
}

}  // namespace

auth::MissingPermission missing_permission(const auth::User& user, const CommandSpec& spec,
                                           Arguments args) {
  if (is_allowed_unauthenticated(spec.id)) {
    return {};
  }
  if (!user.may_run(catalog_index(spec.id)) && !is_first_argument_allowed(user, spec, args)) {
    return {.any = true, .right = auth::Permission::command, .object = spec.name};
  }
  if (!user.has_all_keys) {
    if (const auth::MissingPermission missing = missing_key(user, spec, args); missing.any) {
      return missing;
    }
  }
  return user.has_all_channels ? auth::MissingPermission() : missing_channel(user, spec, args);
}

auth::MissingPermission missing_permission(const ServerContext& server, const auth::User& user,
                                           const SelectedDatabase* selected,
                                           const CommandSpec& spec, Arguments args) {
  const auth::MissingPermission missing = missing_permission(user, spec, args);
  if (missing.any || (user.has_all_databases && (selected == nullptr || !selected->is_etcd))) {
    return missing;
  }
  const bool may_use_selected = selected == nullptr || !uses_selected_database(spec, args) ||
                                may_use_database(server, user, current_database(server, *selected));
  return {.any = !may_use_selected || !may_reach_other_databases(server, user, spec, args),
          .right = auth::Permission::database,
          .object = spec.name};
}

std::string client_permission_error(const auth::MissingPermission& missing) {
  switch (missing.right) {
    case auth::Permission::command:
      return fmt::format("NOPERM this user has no permissions to run the '{}' command",
                         missing.object);
    case auth::Permission::key:
      return "NOPERM this user has no permissions to access one of the keys used as arguments";
    case auth::Permission::database:
      return "NOPERM this user has no permissions to access one of the databases that the command "
             "uses";
    case auth::Permission::channel:
      break;
  }
  return "NOPERM this user has no permissions to access one of the channels used as arguments";
}

std::string script_permission_error(const auth::MissingPermission& missing) {
  switch (missing.right) {
    case auth::Permission::command:
      return "ERR The user executing the script can't run this command or subcommand";
    case auth::Permission::key:
      return "ERR The user executing the script can't access at least one of the keys mentioned in "
             "the command arguments";
    case auth::Permission::database:
      return "ERR The user executing the script can't access one of the databases that the command "
             "uses";
    case auth::Permission::channel:
      break;
  }
  return "ERR The user executing the script can't publish to the channel mentioned in the command";
}

std::string dry_run_permission_error(const auth::MissingPermission& missing) {
  switch (missing.right) {
    case auth::Permission::command:
      return fmt::format("This user has no permissions to run the '{}' command", missing.object);
    case auth::Permission::key:
      return fmt::format("This user has no permissions to access the '{}' key", missing.object);
    case auth::Permission::database:
      return "This user has no permissions to access one of the databases that the command uses";
    case auth::Permission::channel:
      break;
  }
  return fmt::format("This user has no permissions to access the '{}' channel", missing.object);
}

}  // namespace ostraka::gateway::resp
