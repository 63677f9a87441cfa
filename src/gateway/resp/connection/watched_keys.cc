#include "gateway/resp/connection/watched_keys.h"

#include "gateway/resp/database/database_migrations.h"
#include "gateway/resp/database/databases.h"

#include <algorithm>

namespace ostraka::gateway::resp {

bool abort_if_watched_key_moved(const ServerContext& server, ClientState& client) {
  const bool aborts = std::ranges::any_of(client.watched, [&server](const WatchedKey& each) {
    return has_moved(server, each.keyspace);
  });
  if (aborts) {
    client.transaction.clear();
    client.watched.clear();
  }
  return aborts;
}

}  // namespace ostraka::gateway::resp
