#include "gateway/resp/backup/closed_databases.h"

#include "gateway/resp/database/databases.h"
#include "port/chunk_store_keys.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

// At a Redis Cluster address, every keyspace has the number 0.
std::uint32_t own_number_of(const ServerContext& server, const SelectedDatabase& database) {
  const std::optional<KeyspaceNames> names = server.info.names_of(database.keyspace);
  return names.has_value() ? names->database : database.number;
}

bool is_closed_database(const ServerContext& server, const SelectedDatabase& database) {
  return std::ranges::binary_search(server.info.closed_databases(),
                                    own_number_of(server, database));
}

bool uses_only_own_store(const ServerContext& server, const SelectedDatabase& database,
                         const CommandSpec& spec, Arguments args) {
  const KeyPositions keys = key_positions(spec, args);
  if (keys.first == 0 || !std::ranges::binary_search(
                             server.info.closed_databases(),
                             chunk_store::kServesStoreKeys + own_number_of(server, database))) {
    return false;
  }
  for (std::size_t i = keys.first; i <= keys.last; i = keys.next(i)) {
    if (!chunk_store::is_store_key(args[i])) {
      return false;
    }
  }
  return true;
}

bool is_closed_number(const ServerContext& server, base::ByteView word) {
  const DatabaseChoice choice = choose_database(server, word);
  return choice.has_value() && is_closed_database(server, *choice);
}

// Whether the command reaches a closed database other than the selected database.
bool reaches_closed_database(const ServerContext& server, CommandId id, Arguments args) {
  if (id == CommandId::move || id == CommandId::swapdb) {
    return is_closed_number(server, args[2]) ||
           (id == CommandId::swapdb && is_closed_number(server, args[1]));
  }
  if (id == CommandId::flushall || id == CommandId::sync) {
    return !server.options.serves_one_keyspace() &&
           server.info.closed_databases().front() < kDatabases;
  }
  for (std::size_t i = 3; id == CommandId::copy && i + 1 < args.size(); ++i) {
    if (equals_ignoring_case(args[i], "db") && is_closed_number(server, args[i + 1])) {
      return true;
    }
  }
  return id == CommandId::psync;  // its databases are not known yet
}

bool transaction_uses_closed_database(const ServerContext& server, const ClientState& client) {
  SelectedDatabase database = client.database;
  for (const QueuedCommand& queued : client.transaction.queue) {
    const std::vector<base::ByteView> args(queued.args.begin(), queued.args.end());
    if (queued.id == CommandId::select) {
      database = choose_database(server, args[1]).value_or(database);
    } else if ((is_keyspace_work(spec_of(queued.id)) && is_closed_database(server, database)) ||
               reaches_closed_database(server, queued.id, args)) {
      return true;
    }
  }
  return false;
}

}  // namespace

bool uses_closed_database(const ServerContext& server, const ClientState& client,
                          const CommandSpec& spec, Arguments args) {
  if (client.is_restore || server.info.closed_databases().empty()) {
    return false;
  }
  if (spec.id == CommandId::exec) {
    return transaction_uses_closed_database(server, client);
  }
  // After a queued SELECT, only EXEC can tell the database.
  const bool may_have_left =
      client.transaction.active && !client.transaction.queue.empty() && spec.id != CommandId::watch;
  return (!may_have_left && is_keyspace_work(spec) && is_closed_database(server, client.database) &&
          !uses_only_own_store(server, client.database, spec, args)) ||
         reaches_closed_database(server, spec.id, args);
}

bool enters_closed_database(const ServerContext& server, CommandId id, Arguments args) {
  return !server.info.closed_databases().empty() &&
         (id == CommandId::select ? is_closed_number(server, args[1])
                                  : reaches_closed_database(server, id, args));
}

}  // namespace ostraka::gateway::resp
