#include "gateway/resp/acl/database_permissions.h"

#include "gateway/auth/database_rules.h"
#include "gateway/resp/acl/command_catalog.h"
#include "gateway/resp/database/databases.h"
#include "gateway/resp/server/cache_commands.h"

#include <algorithm>
#include <array>
#include <optional>

namespace ostraka::gateway::resp {
namespace {

bool sets_only_cache_limits(Arguments args) {
  for (std::size_t i = 2; i < args.size(); i += 2) {
    if (!is_cache_setting(args[i])) {
      return false;
    }
  }
  return true;
}

// Whether the command shows the data of all databases, or changes something that their clients
// share. An admin command does unless it is listed here, so a new command opens no hole.
bool reaches_all_databases(const CommandSpec& spec, Arguments args) {
  constexpr std::array kConfinedAdminCommands{
      CommandId::client_list,     CommandId::client_no_evict, CommandId::config_get,
      CommandId::latency_doctor,  CommandId::latency_graph,   CommandId::latency_histogram,
      CommandId::latency_history, CommandId::latency_latest,  CommandId::module_list,
      CommandId::psync,           CommandId::replconf,        CommandId::slowlog_len};
  constexpr std::array kOtherCommands{CommandId::flushall,       CommandId::function_delete,
                                      CommandId::function_flush, CommandId::function_kill,
                                      CommandId::script_flush,   CommandId::script_kill};
  const auto has_word = [args](std::string_view wanted) {
    return std::ranges::any_of(
        args, [wanted](base::ByteView word) { return equals_ignoring_case(word, wanted); });
  };
  if (spec.id == CommandId::config_set) {
    return !sets_only_cache_limits(args);
  }
  if (spec.id == CommandId::client_tracking) {
    return has_word("bcast");  // a broadcast names the written keys of every database
  }
  if (spec.id == CommandId::function_load || spec.id == CommandId::function_restore) {
    return has_word("replace") || has_word("flush");
  }
  // The admin commands of Redis Cluster only describe the nodes, or are refused.
  return has_flag(spec, "admin") && spec.group != "cluster"
             ? std::ranges::count(kConfinedAdminCommands, spec.id) == 0
             : std::ranges::count(kOtherCommands, spec.id) != 0;
}

}  // namespace

bool may_use_database(const ServerContext& server, const auth::User& user,
                      const SelectedDatabase& database) {
  // Its clients have other credentials, so it must be named, unless the user could do that itself.
  if (database.is_etcd && user.has_all_databases) {
    return user.may_run(catalog_index(CommandId::acl_setuser));
  }
  if (const std::optional<KeyspaceNames> names = server.info.names_of(database.keyspace)) {
    return auth::may_use_database(user, names->database, names->name);
  }
  if (server.options.keyspace.has_value() && database.keyspace.is_none()) {
    return true;  // nothing is selected, and the command fails with the reason
  }
  // At a Redis Cluster address the number is always 0, whatever the keyspace.
  return server.options.cluster == nullptr ? auth::may_use_database(user, database.number, {})
                                           : user.has_all_databases;
}

bool may_reach_other_databases(const ServerContext& server, const auth::User& user,
                               const CommandSpec& spec, Arguments args) {
  if (user.has_all_databases) {
    return true;
  }
  // A word that names no database makes the command fail with its own error.
  const auto may_use = [&](base::ByteView word) {
    const DatabaseChoice choice = choose_database(server, word);
    return !choice.has_value() || may_use_database(server, user, *choice);
  };
  if (spec.id == CommandId::select || spec.id == CommandId::swapdb) {
    return std::ranges::all_of(args.subspan(1), may_use);
  }
  if (spec.id == CommandId::move) {
    return may_use(args[2]);
  }
  for (std::size_t i = 3; spec.id == CommandId::copy && i + 1 < args.size(); ++i) {
    if (equals_ignoring_case(args[i], "db") && !may_use(args[i + 1])) {
      return false;
    }
  }
  return !reaches_all_databases(spec, args);
}

bool uses_selected_database(const CommandSpec& spec, Arguments args) {
  if (spec.id == CommandId::ostraka_scan) {
    return equals_ignoring_case(args[1], "plan");  // its other forms check the database they name
  }
  if (spec.id == CommandId::config_set) {
    return true;  // a size limit applies to the selected database, and evicts its keys
  }
  // These are checked against the databases that they name, or that their transaction uses.
  constexpr std::array kOthers{CommandId::exec, CommandId::ostraka_commit, CommandId::swapdb,
                               CommandId::psync};
  return spec.scope != Scope::local && std::ranges::count(kOthers, spec.id) == 0 &&
         !spec.name.starts_with("script|") && !spec.name.starts_with("function|");
}

}  // namespace ostraka::gateway::resp
