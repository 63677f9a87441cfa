#include "cluster/shared_storage/table_collector.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "cluster/shared_storage/store_definition.h"
#include "cluster/shared_storage/store_monitor.h"
#include "cluster/shared_storage/store_owner.h"
#include "cluster/shared_storage/table_requests.h"
#include "codec/cluster/store_state.h"
#include "port/task/wait.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

namespace ostraka::cluster {
namespace {

// Longer than any drift between the rounds of two clusters.
constexpr int kRoundsAfterRival = 4;

// Returns whether the object had this token already.
base::Result<bool> claim_store(tables::StoreClient& store, const std::string& key,
                               const std::string& token) {
  const base::Result<std::string> found = store.get(key, {.bytes = token.size()});
  if (found == token) {
    return true;
  }
  if (!found.has_value() && found.error().code != base::ErrorCode::object_damaged) {
    return std::unexpected(found.error());
  }
  OSTRAKA_TRY(store.put(key, token));
  return false;
}

std::vector<model::ShardRecord> shard_records_of(const model::Directory& directory,
                                                 model::KeyspaceId keyspace) {
  std::vector<model::ShardRecord> shards;
  std::ranges::copy_if(directory.shards, std::back_inserter(shards),
                       [keyspace](const auto& shard) { return shard.bounds.keyspace == keyspace; });
  return shards;
}

// A shard that is changing may hand its tables to a shard that was not asked.
bool is_settled(const model::Directory& directory, const std::vector<model::ShardRecord>& shards) {
  return !shards.empty() && directory.recoveries.empty() &&
         std::ranges::none_of(shards, [](const model::ShardRecord& shard) {
           return shard.expected || shard.merged || shard.replica_nodes.empty() ||
                  !shard.checkpoint.empty();
         });
}

std::vector<model::NodeId> nodes_with_replicas(const std::vector<model::ShardRecord>& shards) {
  std::set<model::NodeId> nodes;
  for (const model::ShardRecord& shard : shards) {
    for (const model::ReplicaNode& replica : shard.replica_nodes) {
      nodes.insert(replica.node);
    }
  }
  return {nodes.begin(), nodes.end()};
}

std::unexpected<base::Error> skip_keyspace(std::string reason) {
  return base::fail(base::ErrorCode::busy, std::move(reason));
}

tables::TableUse use_of_checkpoint(const Checkpoint& checkpoint) {
  tables::TableUse use{.replicas = {{checkpoint.shard, {.sequence = checkpoint.sequence}}},
                       .tables = checkpoint.tables};
  if (planted(base::PlantedBug::tables_sibling_ignored)) {
    std::erase_if(use.tables, [&](const auto& table) { return table.shard != checkpoint.shard; });
  }
  return planted(base::PlantedBug::tables_checkpoint_ignored) ? tables::TableUse() : use;
}

// A log-only replica has no manifest, so it need not answer.
bool must_answer(const model::ShardRecord& shard, model::NodeId node) {
  return std::ranges::count(shard.replica_nodes, node, &model::ReplicaNode::node) > 0 &&
         std::ranges::count(shard.log_only_nodes, node) == 0;
}

}  // namespace

void TableCollector::tick(const model::Directory& directory) {
  if (is_in_round_) {
    return;
  }
  const base::Instant now = parts_.executor.now();
  round_at_ = std::min(round_at_, now + parts_.tables->options().collect_every);
  if (now < round_at_) {
    return;
  }
  round_at_ = base::Instant::never();
  std::vector<Target> targets;
  for (const auto& [name, store] : directory.stores.by_name) {
    if (codec::state_of(store).fork != parts_.fork || codec::state_of(store).is_read_only) {
      continue;
    }
    for (const model::KeyspaceId keyspace : store.dropped) {
      targets.push_back({store, keyspace, location_of(store, keyspace), /*is_dropped=*/true});
    }
    bool is_complete = true;
    for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
      if (keyspace.store == name) {
        targets.push_back({store, keyspace.id, location_of(store, keyspace.id)});
        // A job that began at the old location may commit just after the first round has asked.
        is_complete = is_complete && rounds_[keyspace.id].complete >= 2;
      }
    }
    if (is_complete && !codec::state_of(store).sources.empty()) {
      forget_sources(store);
    }
  }
  std::erase_if(rounds_, [&targets](const auto& each) {
    return std::ranges::find(targets, each.first, &Target::keyspace) == targets.end();
  });
  tasks_.spawn(run_round(std::move(targets)));
}

// After an error, the next round tries again.
void TableCollector::forget_sources(const model::ObjectStoreRecord& store) {
  const auto edit = [](model::ObjectStoreRecord& now) {
    codec::StoreState state = codec::state_of(now);
    state.sources.clear();
    now.state = codec::encode_store_state(state);
  };
  tasks_.spawn(change_store(&parts_.directory, store, edit), [](const base::Status&) {});
}

port::Task<> TableCollector::run_round(std::vector<Target> targets) {
  OSTRAKA_ASSERT(!is_in_round_, "a round starts only after the previous one has ended");
  is_in_round_ = true;
  for (; !targets.empty(); targets.pop_back()) {
    const Target& target = targets.back();
    if (const base::Status status = co_await collect(target); !status.has_value()) {
      ++skipped_rounds_;
      parts_.log.write(LogLevel::info, fmt::format("unused tables in {}/{} are not deleted now: {}",
                                                   target.location.url, target.location.folder,
                                                   status.error().context));
    }
  }
  is_in_round_ = false;
}

port::Task<base::Status> TableCollector::collect(Target target) {
  OSTRAKA_CO_TRY(co_await check_owner(target.store));
  const base::Status is_alone = co_await history_.check(target.store);
  if (history_.has_diverged(target.store)) {
    rounds_.erase(target.keyspace);  // this time does not count towards the grace period
  }
  if (!is_alone.has_value()) {
    co_return skip_keyspace(is_alone.error().to_string());
  }
  OSTRAKA_CO_TRY(co_await claim(target.store));
  // The listing comes first, so every listed table was written by a shard that the directory has or
  // had when it is read.
  Findings found;
  OSTRAKA_CO_ASSIGN(found.unused, co_await list(target));
  const bool has_moved = !codec::state_of(target.store).sources.empty();
  if (target.is_dropped) {
    OSTRAKA_CO_TRY(co_await read_checkpoints(target, &found));
  } else if (has_moved || !found.unused.empty() || parts_.may_write_checkpoints()) {
    OSTRAKA_CO_TRY(co_await find_use(target, &found));
  }
  if (has_moved && !target.is_dropped) {
    OSTRAKA_CO_TRY(co_await copy_missing(target, &found));
  }
  if (!found.unused.empty() || !found.old_checkpoints.empty()) {
    OSTRAKA_CO_TRY(co_await check_owner(target.store));  // the round may have taken long
  }
  OSTRAKA_CO_TRY(co_await delete_checkpoints(target, std::move(found.old_checkpoints)));
  co_return co_await delete_unused(target, std::move(found.unused));
}

port::Task<base::Status> TableCollector::check_owner(model::ObjectStoreRecord store) {
  const auto job = [store](tables::TableCache& cache) { return read_owner(cache, store); };
  OSTRAKA_CO_ASSIGN(const std::optional<std::string> owner,
                    co_await parts_.run_blocking(tables::kCollectorLane, job));
  if (!owner.has_value()) {
    superseded_.erase(store.folder);
    co_return {};
  }
  if (superseded_.insert(store.folder).second) {
    rounds_.clear();  // this time does not count towards the grace period
  }
  co_return skip_keyspace("another cluster has attached the folder");
}

// A copy of the cluster that runs at cluster version 5 records no history. The token stops both
// clusters while they see each other.
port::Task<base::Status> TableCollector::claim(model::ObjectStoreRecord store) {
  token_ = token_.empty() ? fmt::format("{:016x}", parts_.prng.next()) : token_;
  const auto job = [store, token = token_](tables::TableCache& cache) {
    return claim_store(cache.store(store.url), collector_key_of(store), token);
  };
  OSTRAKA_CO_ASSIGN(const bool was_ours, co_await parts_.run_blocking(tables::kCollectorLane, job));
  const base::Instant now = parts_.executor.now();
  const auto [resume_at, is_first] = resume_at_.try_emplace(store.folder);
  if (!was_ours && !is_first) {
    resume_at->second = now + parts_.tables->options().collect_every * kRoundsAfterRival;
  }
  if (now < resume_at->second) {
    co_return skip_keyspace(
        "another node has collected there; if this goes on, a copy of the cluster runs");
  }
  co_return {};
}

port::Task<base::Result<TableCollector::Tables>> TableCollector::list(Target target) {
  const auto job = [location = target.location](tables::TableCache& cache) {
    return list_tables(cache, location);
  };
  OSTRAKA_CO_ASSIGN(const TableSizes sizes,
                    co_await parts_.run_blocking(tables::kCollectorLane, job));
  Tables listed;
  std::uint64_t hash = 0;
  for (const auto& [table, bytes] : sizes) {
    listed.insert(table);
    hash += table.random;
  }
  if (std::exchange(rounds_[target.keyspace].listing_hash, hash) != hash) {
    history_.note_change(target.store);
  }
  co_return listed;
}

// The checkpoints are read after the replicas have answered. A leader counts a checkpoint's tables
// as in use until the store has it, so one of the two steps finds them.
port::Task<base::Status> TableCollector::find_use(Target target, Findings* found) {
  base::Result<ReadDirectory> now = co_await parts_.directory.read();
  if (!now.has_value()) {
    co_return skip_keyspace(now.error().to_string());
  }
  const std::vector<model::ShardRecord> shards = shard_records_of(now->directory, target.keyspace);
  if (!is_settled(now->directory, shards)) {
    co_return skip_keyspace("its shards are changing");
  }
  OSTRAKA_CO_TRY(co_await ask_replicas(target, shards, found));

  // This round may have advanced the lineage, and new checkpoints have that point.
  const model::StoresRecord stores = now->directory.stores;
  for (const auto& [name, store] : stores.by_name) {
    target.store = location_of(store, target.keyspace) == target.location ? store : target.store;
  }
  OSTRAKA_CO_TRY(co_await read_checkpoints(target, found));

  now = co_await parts_.directory.read();
  const auto is_same_store = [&target](const auto& each) {
    return each.second.folder == target.store.folder &&
           codec::state_of(each.second).lineage == codec::state_of(target.store).lineage;
  };
  if (!now.has_value() || !is_settled(now->directory, shards) ||
      shard_records_of(now->directory, target.keyspace) != shards ||
      std::ranges::none_of(now->directory.stores.by_name, is_same_store)) {
    co_return skip_keyspace("its shards or its store are changing");
  }
  co_return {};
}

// Tables that a job may still commit are not unused either.
port::Task<base::Status> TableCollector::ask_replicas(Target target,
                                                      std::vector<model::ShardRecord> shards,
                                                      Findings* found) {
  const std::vector<model::NodeId> nodes = nodes_with_replicas(shards);
  OSTRAKA_ASSERT(!nodes.empty(), "a table of a keyspace is unused only if its replicas say so");
  const TableRequest request{.kind = TableRequest::Kind::list_use,
                             .location = target.location,
                             .keyspace = target.keyspace};
  const auto answers = co_await ask_about_tables(*parts_.admin, nodes, request);
  std::set<model::ShardId> answered;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    co_await port::yield();  // each answer can list many tables
    const base::Result<std::string>& answer = answers[i];
    const base::Result<tables::TableUse> decoded =
        answer.has_value() ? tables::decode_table_use(*answer) : std::unexpected(answer.error());
    const tables::TableUse use = decoded.value_or(tables::TableUse());
    for (const model::ShardRecord& shard : shards) {
      const auto replica = use.replicas.find(shard.id);
      if (replica != use.replicas.end() && replica->second.epoch == shard.bounds.epoch) {
        answered.insert(shard.id);
      } else if (must_answer(shard, nodes[i])) {
        co_return skip_keyspace(
            fmt::format("node {}: {}", nodes[i].value(),
                        decoded.has_value() ? "a replica is behind" : decoded.error().to_string()));
      }
    }
    tables::remove_needed(use, found->unused);
    found->needed.insert(use.tables.begin(), use.tables.end());
  }
  if (answered.size() < shards.size()) {
    co_return skip_keyspace("a shard has no replica with data");
  }
  co_return {};
}

// A checkpoint counts like a replica that is behind: a log-only replica that loads it replays the
// later jobs, and reads their tables. A newer checkpoint that lacks a table stays too, because the
// table may be put back.
port::Task<base::Status> TableCollector::read_checkpoints(Target target, Findings* found) {
  const auto job = [target](tables::TableCache& cache) {
    return checkpoints_of_keyspace(cache, target.store, target.keyspace);
  };
  OSTRAKA_CO_ASSIGN(const KeyspaceCheckpoints stored,
                    co_await parts_.run_blocking(tables::kCollectorLane, job));
  found->old_checkpoints = stored.own;
  if (target.is_dropped) {
    co_return {};
  }
  std::vector<CoverPiece> kept = select_cover(stored.found);
  std::ranges::move(select_cover(stored.found, {}, MissingTables::accepted),
                    std::back_inserter(kept));
  for (const CoverPiece& piece : kept) {
    if (piece.source == nullptr) {
      found->needs_sources = found->needs_sources || parts_.may_write_checkpoints();
      continue;
    }
    const Checkpoint& checkpoint = piece.source->content;
    found->old_checkpoints.erase(piece.source->name);
    found->needs_sources =
        found->needs_sources ||
        piece.source->location != checkpoint_location_of(target.store, target.keyspace);
    found->needed.insert(checkpoint.tables.begin(), checkpoint.tables.end());
    tables::remove_needed(use_of_checkpoint(checkpoint), found->unused);
  }
  co_return {};
}

port::Task<base::Status> TableCollector::copy_missing(Target target, const Findings* found) {
  const auto job = [route = route_of(target.store, target.keyspace),
                    wanted = found->needed](tables::TableCache& cache) {
    return copy_missing_tables(cache, route, wanted);
  };
  while (true) {
    const base::Result<CopiedTables> result =
        co_await parts_.run_blocking(tables::kCollectorLane, job);
    int& complete = rounds_[target.keyspace].complete;
    complete =
        result.has_value() && result->missing == 0 && !found->needs_sources ? complete + 1 : 0;
    OSTRAKA_CO_TRY(result);
    if (result->copied == 0) {
      co_return {};
    }
  }
}

// Like a table, a checkpoint is deleted in the second round, so that a reader can finish.
port::Task<base::Status> TableCollector::delete_checkpoints(Target target,
                                                            std::set<CheckpointName> old) {
  std::set<CheckpointName> twice = std::exchange(rounds_[target.keyspace].old_checkpoints, old);
  std::erase_if(twice, [&old](const CheckpointName& name) { return !old.contains(name); });
  if (twice.empty()) {
    co_return {};
  }
  const auto job = [location = checkpoint_location_of(target.store, target.keyspace),
                    twice](tables::TableCache& cache) {
    return remove_checkpoints(cache, location, twice);
  };
  co_return co_await parts_.run_blocking(tables::kCollectorLane, job);
}

port::Task<base::Status> TableCollector::delete_unused(Target target, Tables unused) {
  Rounds& rounds = rounds_[target.keyspace];
  if (target.is_dropped && rounds.unused == Tables() && unused.empty() &&
      rounds.old_checkpoints.empty()) {
    // After an error, the next round tries again.
    std::ignore = co_await change_store(
        &parts_.directory, target.store,
        [&target](model::ObjectStoreRecord& now) { now.dropped.erase(target.keyspace); });
    co_return {};
  }
  const base::Instant now = parts_.executor.now();
  UnusedTables twice{.location = target.location,
                     .elapsed = now - std::exchange(rounds.unused_at, now),
                     .grace = codec::state_of(target.store).keep_unused};
  std::ranges::set_intersection(rounds.unused.value_or(Tables()), unused,
                                std::back_inserter(twice.tables));
  rounds.unused = std::move(unused);
  if (twice.tables.empty()) {
    co_return {};
  }
  const auto job = [twice](tables::TableCache& cache) { return delete_after_grace(cache, twice); };
  OSTRAKA_CO_ASSIGN(const std::uint64_t deleted,
                    co_await parts_.run_blocking(tables::kCollectorLane, job));
  deleted_tables_ += deleted;
  co_return {};
}

}  // namespace ostraka::cluster
