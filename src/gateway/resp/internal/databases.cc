#include "gateway/resp/internal/databases.h"

#include "codec/resp_number.h"
#include "gateway/resp/internal/errors.h"

#include <fmt/format.h>

#include <limits>

namespace ostraka::gateway::resp {

DatabaseChoice choose_database(const ServerContext& server, base::ByteView word) {
  const auto number = codec::parse_resp_integer(word);
  if (!number) {
    return std::unexpected(text::kNotInteger);
  }
  if (server.options.cluster != nullptr) {
    return *number == 0 ? DatabaseChoice(current_database(server, {}))
                        : std::unexpected(text::kNoSelect);
  }
  if (*number < 0 || *number > std::numeric_limits<std::uint32_t>::max()) {
    return std::unexpected(text::kDatabase);
  }
  const auto index = static_cast<std::uint32_t>(*number);
  const auto database = server.router.database(index);
  if (!database) {
    return std::unexpected(server.router.knows_databases() ? text::kDatabase
                                                           : text::kDatabaseEarly);
  }
  return ChosenDatabase{
      .number = index, .keyspace = database->keyspace, .partition = database->partition};
}

void select(const DatabaseChoice& choice, ClientState& client, codec::RespWriter& reply) {
  if (choice) {
    client.database = *choice;
    reply.simple("OK");
  } else {
    reply.error(choice.error());
  }
}

ChosenDatabase current_database(const ServerContext& server, const ChosenDatabase& chosen) {
  if (server.options.cluster == nullptr) {
    const auto now =
        chosen.number < kDatabases ? server.router.database(chosen.number) : std::nullopt;
    return now ? ChosenDatabase{.number = chosen.number,
                                .keyspace = now->keyspace,
                                .partition = now->partition}
               : chosen;
  }
  return {.number = 0,
          .keyspace = server.options.cluster->keyspace().value_or(model::KeyspaceId()),
          .partition = model::Partition::slots};
}

void listen_to_cut_databases(ServerContext& server) {
  if (server.moves.is_any_cut()) {
    static_cast<void>(server.tracking.may_keep_of_shards());
  }
}

std::string missing_database(const ServerContext& server, const ChosenDatabase& database) {
  if (!database.is_cut()) {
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
