// Key colocation rules, which apply when cross-shard transactions are unavailable. Keys that are
// written atomically must be in one shard for every possible set of split points. A rejection
// therefore depends only on the keys, and happens before anything runs.
//
// Threads: pure functions of their arguments and of the set of databases.
#pragma once

#include "gateway/resp/command_table.h"
#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/server/server_context.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {

// Whether a command's keys may be in different shards: the cluster supports cross-shard
// transactions, and the client did not connect to a Redis Cluster address.
[[nodiscard]] inline bool spans_shards(const ServerContext& server) {
  return server.options.cluster == nullptr && server.router.has_transactions();
}

// Checks keys incrementally. Time and memory do not depend on the length of the first key.
class SameShardCheck {
 public:
  // The key must live as long as this object.
  void add(model::KeyspaceId keyspace, model::Partition partition, base::ByteView key);
  void add(const SelectedDatabase& database, base::ByteView key) {
    add(database.keyspace, database.partition, key);
  }
  // The error reply for a command with all added keys; empty if the command is allowed.
  [[nodiscard]] std::string_view refusal(bool writes) const;

 private:
  struct First {
    model::KeyspaceId keyspace;
    model::Partition partition;
    base::ByteView key;
    std::uint16_t slot;
  };
  std::optional<First> first_;
  bool in_cross_shard_databases_ = false;
  std::string_view write_error_;
};

// The error reply if the command cannot run in the database; otherwise empty.
[[nodiscard]] std::string_view refusal_of(const SelectedDatabase& database, const CommandSpec& spec,
                                          Arguments args);
// Likewise, for the client's queued commands and watched keys taken together.
[[nodiscard]] std::string transaction_error(const ServerContext& server, const ClientState& client);

}  // namespace ostraka::gateway::resp
