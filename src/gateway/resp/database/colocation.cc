#include "gateway/resp/database/colocation.h"

#include "codec/cluster/position.h"
#include "gateway/resp/database/databases.h"
#include "gateway/resp/txn/transaction_plan.h"

#include <vector>

namespace ostraka::gateway::resp {
namespace {

using model::Partition;

constexpr std::string_view kSlotsDiffer = "CROSSSLOT Keys in request don't hash to the same slot";
constexpr std::string_view kRangesDiffer =
    "CROSSSLOT Keys that are written together must begin with the same {tag} in a database that is "
    "cut by ranges";
constexpr std::string_view kDatabasesDiffer =
    "CROSSSLOT Only databases 0 to 15 can be combined in a transaction";

// The error for a command whose single operation would have to cover every shard.
std::string refuse_by_name(const ServerContext& server, const CommandSpec& spec) {
  return "ERR '" + std::string(spec.name) +
         (server.options.cluster != nullptr
              ? "' does not work inside MULTI on a Redis Cluster address"
              : "' works inside MULTI in databases 0 to 15 only");
}

}  // namespace

void SameShardCheck::add(model::KeyspaceId keyspace, Partition partition, base::ByteView key) {
  if (!first_) {
    const std::uint16_t slot = partition == Partition::slots ? codec::slot_of(key) : 0;
    first_ = First{.keyspace = keyspace, .partition = partition, .key = key, .slot = slot};
    return;
  }
  if (partition == Partition::unsharded && first_->partition == Partition::unsharded) {
    return;
  }
  if (keyspace != first_->keyspace) {
    in_cross_shard_databases_ = true;
  } else if (!write_error_.empty()) {
    return;
  } else if (partition == Partition::slots) {
    write_error_ = codec::slot_of(key) == first_->slot ? std::string_view() : kSlotsDiffer;
  } else if (!codec::are_colocated(partition, first_->key, key)) {
    write_error_ = kRangesDiffer;
  }
}

std::string_view SameShardCheck::refusal(bool writes) const {
  if (in_cross_shard_databases_) {
    return kDatabasesDiffer;
  }
  return writes ? write_error_ : std::string_view();
}

std::string_view refusal_of(const SelectedDatabase& database, const CommandSpec& spec,
                            Arguments args) {
  if (!database.is_sharded() || !needs_same_shard(spec.id)) {
    return {};
  }
  const KeyPositions keys = key_positions(spec, args);
  SameShardCheck together;
  for (std::size_t i = keys.first; keys.first < keys.last && i <= keys.last; i = keys.next(i)) {
    together.add(database, args[i]);
  }
  return together.refusal(true);
}

std::string transaction_error(const ServerContext& server, const ClientState& client) {
  for (const QueuedCommand& queued : client.transaction.queue) {
    if (queued.id != CommandId::select) {
      continue;
    }
    const std::string_view refusal =
        isolation_error(choose_database(server, queued.args[1]).value_or(SelectedDatabase()));
    if (!refusal.empty()) {
      return std::string(refusal);
    }
  }
  if (spans_shards(server)) {
    return {};
  }
  SameShardCheck together;
  // Watched keys are checked in a log entry, so they turn a read-only transaction into a write.
  bool writes = !client.watched.empty();
  for (const WatchedKey& watched : client.watched) {
    together.add(watched.keyspace, watched.partition, watched.key);
  }
  SelectedDatabase database = client.database;
  for (const QueuedCommand& queued : client.transaction.queue) {
    const CommandSpec& spec = spec_of(queued.id);
    if (queued.id == CommandId::select) {
      database = choose_database(server, queued.args[1]).value_or(database);
    }
    if (spec.scope == Scope::local || queued.id == CommandId::script_load) {
      continue;
    }
    writes = writes || needs_same_shard(queued.id);
    const std::vector<base::ByteView> args = views_of(queued);
    const KeyPositions keys = key_positions(spec, args);
    if (keys.first == 0) {
      const bool is_first_sixteen =
          queued.id == CommandId::swapdb ||
          (queued.id == CommandId::flushall && !server.options.serves_one_keyspace());
      const SelectedDatabase all = is_first_sixteen ? SelectedDatabase() : database;
      if (all.is_sharded()) {
        return refuse_by_name(server, spec);
      }
      together.add(all, {});
      continue;
    }
    for (std::size_t i = keys.first; i <= keys.last; i = keys.next(i)) {
      together.add(database, queued.args[i]);
    }
  }
  return std::string(together.refusal(writes));
}

}  // namespace ostraka::gateway::resp
