#include "gateway/resp/database/colocation.h"

#include "codec/cluster/position.h"
#include "gateway/resp/database/databases.h"
#include "gateway/resp/consistency/leaderless_commands.h"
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

// Where one operation would have to see every shard.
std::string refuse_by_name(const CommandSpec& spec) {
  return "ERR '" + std::string(spec.name) + "' works inside MULTI in databases 0 to 15 only";
}

}  // namespace

void KeysTogether::add(model::KeyspaceId keyspace, Partition partition, base::ByteView key) {
  if (!first_) {
    const std::uint16_t slot = partition == Partition::slots ? codec::slot_of(key) : 0;
    first_ = First{.keyspace = keyspace, .partition = partition, .key = key, .slot = slot};
    return;
  }
  if (partition == Partition::whole && first_->partition == Partition::whole) {
    return;
  }
  if (keyspace != first_->keyspace) {
    in_databases_apart_ = true;
  } else if (!refusal_of_write_.empty()) {
    return;
  } else if (partition == Partition::slots) {
    refusal_of_write_ = codec::slot_of(key) == first_->slot ? std::string_view() : kSlotsDiffer;
  } else if (!codec::stay_together(partition, first_->key, key)) {
    refusal_of_write_ = kRangesDiffer;
  }
}

std::string_view KeysTogether::refusal(bool writes) const {
  if (in_databases_apart_) {
    return kDatabasesDiffer;
  }
  return writes ? refusal_of_write_ : std::string_view();
}

std::string_view refusal_of(const ChosenDatabase& database, const CommandSpec& spec,
                            Arguments words) {
  if (!database.is_cut() || !needs_keys_together(spec.id)) {
    return {};
  }
  const KeyPositions keys = key_positions(spec, words);
  KeysTogether together;
  for (std::size_t i = keys.first; keys.first < keys.last && i <= keys.last; i = keys.next(i)) {
    together.add(database, words[i]);
  }
  return together.refusal(true);
}

std::string refusal_of_transaction(const ServerContext& server, const ClientState& client) {
  for (const QueuedCommand& queued : client.transaction.queue) {
    if (queued.id == CommandId::select &&
        choose_database(server, queued.words[1]).value_or(ChosenDatabase()).is_leaderless()) {
      return std::string(kNoLeaderlessTransaction);
    }
  }
  if (spans_shards(server)) {
    return {};
  }
  KeysTogether together;
  // A watched key is compared in the entry that writes, so it makes one of what only reads.
  bool writes = !client.watched.empty();
  for (const WatchedKey& watched : client.watched) {
    together.add(watched.keyspace, watched.partition, watched.key);
  }
  ChosenDatabase database = client.database;
  for (const QueuedCommand& queued : client.transaction.queue) {
    const CommandSpec& spec = spec_of(queued.id);
    if (queued.id == CommandId::select) {
      database = choose_database(server, queued.words[1]).value_or(database);
    }
    if (spec.scope == Scope::local || queued.id == CommandId::script_load) {
      continue;
    }
    writes = writes || needs_keys_together(queued.id);
    const std::vector<base::ByteView> words = views_of(queued);
    const KeyPositions keys = key_positions(spec, words);
    if (keys.first == 0) {
      const bool is_first_sixteen =
          queued.id == CommandId::swapdb ||
          (queued.id == CommandId::flushall && server.options.cluster == nullptr);
      const ChosenDatabase all = is_first_sixteen ? ChosenDatabase() : database;
      if (all.is_cut()) {
        return refuse_by_name(spec);
      }
      together.add(all, {});
      continue;
    }
    for (std::size_t i = keys.first; i <= keys.last; i = keys.next(i)) {
      together.add(database, queued.words[i]);
    }
  }
  return std::string(together.refusal(writes));
}

}  // namespace ostraka::gateway::resp
