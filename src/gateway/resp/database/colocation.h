// What is written as one must lie in one shard, and go on doing so however the keyspace is cut. So
// what is refused depends on the keys alone, and is refused before anything is done.
//
// Threads: pure functions of their arguments and of which databases there are.
#pragma once

#include "gateway/resp/command_table.h"
#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/server/server_context.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {

// Whether keys may lie anywhere: the cluster has transactions over shards, and the client has not
// asked for the rules of Redis Cluster by the address that it came to.
[[nodiscard]] inline bool spans_shards(const ServerContext& server) {
  return server.options.cluster == nullptr && server.router.has_transactions();
}

// Keys, one after the other. Time and memory do not depend on how long the first one is.
class SameShardCheck {
 public:
  // The key must live as long as this object.
  void add(model::KeyspaceId keyspace, model::Partition partition, base::ByteView key);
  void add(const SelectedDatabase& database, base::ByteView key) {
    add(database.keyspace, database.partition, key);
  }
  // The error reply for one command with all of them; empty: it can be done.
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

// Why a command can't be carried out in the database; empty: it can.
[[nodiscard]] std::string_view refusal_of(const SelectedDatabase& database, const CommandSpec& spec,
                                          Arguments args);
// The same for what the client has queued and watched, as one.
[[nodiscard]] std::string transaction_error(const ServerContext& server, const ClientState& client);

}  // namespace ostraka::gateway::resp
