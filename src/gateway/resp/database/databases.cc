#include "gateway/resp/database/databases.h"

#include "codec/resp/resp_number.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/consistency/leaderless_commands.h"
#include "gateway/resp/database/keyspace_address.h"
#include "gateway/resp/etcd/etcd_commands.h"

#include <fmt/format.h>

#include <limits>

namespace ostraka::gateway::resp {
namespace {

// Scripts from a keyspace address carry a flag that older leaders reject.
constexpr model::ClusterVersion kClusterVersionKeyspaceAddresses{6};

// The keyspace may be in the part of the log that a restarted node has not applied yet.
std::unexpected<std::string_view> not_found(const ServerContext& server, std::string_view error) {
  const bool is_certain = server.router.knows_databases() && !server.info.is_catching_up();
  return std::unexpected(is_certain ? error : text::kDatabaseEarly);
}

DatabaseChoice find_address_keyspace(const ServerContext& server) {
  const std::optional<std::uint32_t> number = server.options.keyspace->database();
  if (!number || !server.router.database(*number)) {
    return not_found(server, server.options.keyspace->missing_error);
  }
  if (server.info.cluster_version() < kClusterVersionKeyspaceAddresses) {
    return std::unexpected(
        version_error(server, "ERR --redis-keyspace needs cluster version 6: upgrade every node"));
  }
  return find_database(server, *number);
}

}  // namespace

DatabaseChoice choose_database(const ServerContext& server, base::ByteView word) {
  const auto number = codec::parse_resp_integer(word);
  if (!number) {
    return std::unexpected(text::kNotInteger);
  }
  if (server.options.cluster != nullptr) {
    return *number == 0 ? DatabaseChoice(current_database(server, {}))
                        : std::unexpected(text::kNoSelect);
  }
  if (server.options.keyspace.has_value()) {
    return *number == 0 ? find_address_keyspace(server) : std::unexpected(text::kDatabase);
  }
  if (*number < 0 || *number > std::numeric_limits<std::uint32_t>::max()) {
    return std::unexpected(text::kDatabase);
  }
  return find_database(server, static_cast<std::uint32_t>(*number));
}

DatabaseChoice find_database(const ServerContext& server, std::uint32_t number) {
  const auto database = server.router.database(number);
  if (!database) {
    return not_found(server, text::kDatabase);
  }
  return SelectedDatabase{.number = number,
                          .keyspace = database->keyspace,
                          .partition = database->partition,
                          .is_etcd = database->is_etcd};
}

bool is_transient(const DatabaseChoice& choice) {
  return !choice && choice.error() == text::kDatabaseEarly;
}

std::string_view check_selects_of_transaction(const ServerContext& server, ClientState& client) {
  std::string_view refusal;
  bool is_suspended = client.database.is_suspended;
  bool ends_elsewhere = false;
  for (const QueuedCommand& queued : client.transaction.queue) {
    if (queued.id != CommandId::select) {
      if (is_suspended && refusal.empty() && spec_of(queued.id).scope != Scope::local) {
        refusal = suspension_error(server);
      }
      continue;
    }
    const DatabaseChoice choice = choose_database(server, queued.args[1]);
    if (choice) {
      is_suspended = false;
      ends_elsewhere = choice->number != client.database.number;
    } else if (is_transient(choice)) {
      refusal = choice.error();
      ends_elsewhere = true;
    }
  }
  client.database.is_suspended |= !refusal.empty() && ends_elsewhere;
  return refusal;
}

std::string_view isolation_error(const SelectedDatabase& database) {
  if (database.is_etcd) {
    return kNoEtcdTransaction;
  }
  return database.is_leaderless() ? kNoLeaderlessTransaction : std::string_view();
}

void select(const DatabaseChoice& choice, ClientState& client, codec::RespWriter& reply) {
  if (choice) {
    client.database = *choice;
    reply.simple("OK");
  } else {
    client.database.is_suspended |= is_transient(choice);
    reply.error(choice.error());
  }
}

SelectedDatabase current_database(const ServerContext& server, const SelectedDatabase& chosen) {
  if (server.options.cluster == nullptr) {
    const bool follows = chosen.number < kDatabases ||
                         server.moves.former_database_of(chosen.keyspace) == chosen.number;
    const auto now = follows ? server.router.database(chosen.number) : std::nullopt;
    return now ? SelectedDatabase{.number = chosen.number,
                                  .keyspace = now->keyspace,
                                  .partition = now->partition,
                                  .is_suspended = chosen.is_suspended}
               : chosen;
  }
  return {.number = 0,
          .keyspace = server.options.cluster->keyspace().value_or(model::KeyspaceId()),
          .partition = model::Partition::slots};
}

std::string missing_database(const ServerContext& server, const SelectedDatabase& database) {
  if (!database.is_sharded()) {
    return {};
  }
  if (server.options.cluster != nullptr) {
    return database.keyspace.is_none() ? "CLUSTERDOWN The keyspace of this address does not exist"
                                       : std::string();
  }
  const auto now = server.router.database(database.number);
  return now && now->keyspace == database.keyspace
             ? std::string()
             : fmt::format("ERR the keyspace of database {} was dropped: SELECT another one",
                           database.number);
}

}  // namespace ostraka::gateway::resp
