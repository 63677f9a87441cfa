#include "cluster/shared_storage/table_collector.h"

#include "cluster/rpc/admin_service.h"
#include "cluster/shared_storage/store_definition.h"
#include "cluster/shared_storage/store_monitor.h"
#include "cluster/shared_storage/table_requests.h"
#include "codec/cluster/store_state.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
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
           return shard.expected || shard.merged || shard.replica_nodes.empty();
         });
}

}  // namespace

void TableCollector::tick(const model::Directory& directory) {
  if (!targets_.empty()) {
    return;
  }
  const base::Instant now = parts_.executor.now();
  round_at_ = std::min(round_at_, now + parts_.tables->options().collect_every);
  if (now < round_at_) {
    return;
  }
  round_at_ = base::Instant::never();
  for (const auto& [name, store] : directory.stores.by_name) {
    if (codec::state_of(store).fork != parts_.fork) {
      continue;
    }
    for (const model::KeyspaceId keyspace : store.dropped) {
      targets_.push_back({store, keyspace, location_of(store, keyspace), /*is_dropped=*/true});
    }
    bool is_complete = true;
    for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
      if (keyspace.store == name) {
        targets_.push_back({store, keyspace.id, location_of(store, keyspace.id)});
        // A job that began at the old location may commit just after the first round has asked.
        is_complete = is_complete && rounds_[keyspace.id].complete >= 2;
      }
    }
    if (is_complete && !codec::state_of(store).sources.empty()) {
      forget_sources(store);
    }
  }
  std::erase_if(rounds_, [this](const auto& each) {
    return std::ranges::find(targets_, each.first, &Target::keyspace) == targets_.end();
  });
  begin_keyspace();
}

void TableCollector::forget_sources(const model::ObjectStoreRecord& store) {
  change_store(
      parts_, store,
      [](model::ObjectStoreRecord& now) {
        codec::StoreState state = codec::state_of(now);
        state.sources.clear();
        now.state = codec::encode_store_state(state);
      },
      [](const base::Status&) {});  // after an error, the next round tries again
}

void TableCollector::begin_keyspace() {
  if (targets_.empty()) {
    return;
  }
  history_.check(targets_.back().store, [this](const base::Status& is_alone) {
    if (history_.has_diverged(targets_.back().store)) {
      rounds_.erase(targets_.back().keyspace);  // this time does not count towards the grace period
    }
    is_alone.has_value() ? claim() : skip(is_alone.error().to_string());
  });
}

// A copy of the cluster that runs at cluster version 5 records no history. The token stops both
// clusters while they see each other.
void TableCollector::claim() {
  token_ = token_.empty() ? fmt::format("{:016x}", parts_.prng.next()) : token_;
  parts_.run_blocking(
      tables::kCollectorLane,
      [target = targets_.back(), token = token_](tables::TableCache& cache) {
        return claim_store(cache.store(target.location.url), collector_key_of(target.store), token);
      },
      [this](const base::Result<bool>& was_ours) {
        if (!was_ours.has_value()) {
          skip(was_ours.error().context);
          return;
        }
        const base::Instant now = parts_.executor.now();
        const auto [resume_at, is_first] = resume_at_.try_emplace(targets_.back().store.folder);
        if (!*was_ours && !is_first) {
          resume_at->second = now + parts_.tables->options().collect_every * kRoundsAfterRival;
        }
        now < resume_at->second
            ? skip("another node has collected there; if this goes on, a copy of the cluster runs")
            : list_tables_of_target();
      });
}

// The listing comes first, so every listed table was written by a shard that the directory has or
// had when it is read.
void TableCollector::list_tables_of_target() {
  parts_.run_blocking(
      tables::kCollectorLane,
      [location = targets_.back().location](tables::TableCache& cache) {
        return list_tables(cache, location);
      },
      [this](const base::Result<TableSizes>& listed) {
        if (!listed.has_value()) {
          skip(listed.error().context);
          return;
        }
        const Target& target = targets_.back();
        unused_.clear();
        std::uint64_t hash = 0;
        for (const auto& [table, bytes] : *listed) {
          unused_.insert(table);
          hash += table.random;
        }
        if (std::exchange(rounds_[target.keyspace].listing_hash, hash) != hash) {
          history_.note_change(target.store);
        }
        if (target.is_dropped ||
            (unused_.empty() && codec::state_of(target.store).sources.empty())) {
          delete_unused();
          return;
        }
        parts_.directory.read(parts_.guarded([this](const base::Result<ReadDirectory>& now) {
          now.has_value() ? ask_replicas(now->directory) : skip(now.error().to_string());
        }));
      });
}

void TableCollector::ask_replicas(const model::Directory& directory) {
  shards_ = shard_records_of(directory, targets_.back().keyspace);
  if (!is_settled(directory, shards_)) {
    skip("its shards are changing");
    return;
  }
  std::set<model::NodeId> nodes;
  for (const model::ShardRecord& shard : shards_) {
    for (const model::ReplicaNode& replica : shard.replica_nodes) {
      nodes.insert(replica.node);
    }
  }
  objection_.clear();
  needed_.clear();
  awaited_answers_ = nodes.size();
  const std::string request = encode(TableRequest{.kind = TableRequest::Kind::list_use,
                                                  .location = targets_.back().location,
                                                  .keyspace = targets_.back().keyspace});
  for (const model::NodeId node : nodes) {
    parts_.admin->request_check(
        node, AdminOp::tables, request,
        parts_.guarded(
            [this, node](const base::Result<std::string>& answer) { on_answer(node, answer); }));
  }
}

void TableCollector::on_answer(model::NodeId node, const base::Result<std::string>& answer) {
  const base::Result<tables::TableUse> use =
      answer.has_value() ? tables::decode_table_use(*answer) : std::unexpected(answer.error());
  const auto is_current = [&](const model::ShardRecord& shard) {
    const auto replica = use->replicas.find(shard.id);
    return std::ranges::count(shard.replica_nodes, node, &model::ReplicaNode::node) == 0 ||
           (replica != use->replicas.end() && replica->second.epoch == shard.bounds.epoch);
  };
  if (use.has_value() && std::ranges::all_of(shards_, is_current)) {
    tables::remove_needed(*use, unused_);
    needed_.insert(use->tables.begin(), use->tables.end());
  } else {
    objection_ = fmt::format("node {}: {}", node.value(),
                             use.has_value() ? "a replica is behind" : use.error().to_string());
  }
  if (--awaited_answers_ > 0) {
    return;
  }
  if (!objection_.empty()) {
    skip(objection_);
    return;
  }
  parts_.directory.read(parts_.guarded([this](const base::Result<ReadDirectory>& now) {
    const bool is_unchanged = now.has_value() && is_settled(now->directory, shards_) &&
                              shard_records_of(now->directory, targets_.back().keyspace) == shards_;
    is_unchanged ? copy_missing() : skip("its shards are changing");
  }));
}

void TableCollector::copy_missing() {
  const tables::TableCache::Route route = route_of(targets_.back().store, targets_.back().keyspace);
  if (route.size() == 1) {
    delete_unused();
    return;
  }
  parts_.run_blocking(
      tables::kCollectorLane,
      [route, needed = needed_](tables::TableCache& cache) {
        return copy_missing_tables(cache, route, needed);
      },
      [this](const base::Result<CopiedTables>& result) {
        int& complete = rounds_[targets_.back().keyspace].complete;
        complete = result.has_value() && result->missing == 0 ? complete + 1 : 0;
        if (!result.has_value()) {
          skip(result.error().context);
        } else {
          result->copied > 0 ? copy_missing() : delete_unused();
        }
      });
}

void TableCollector::delete_unused() {
  const Target& target = targets_.back();
  Rounds& rounds = rounds_[target.keyspace];
  if (target.is_dropped && rounds.unused == Tables() && unused_.empty()) {
    forget_dropped();
    return;
  }
  const base::Instant now = parts_.executor.now();
  UnusedTables twice{.location = target.location,
                     .elapsed = now - std::exchange(rounds.unused_at, now),
                     .grace = codec::state_of(target.store).keep_unused};
  std::ranges::set_intersection(rounds.unused.value_or(Tables()), unused_,
                                std::back_inserter(twice.tables));
  rounds.unused = std::move(unused_);
  if (twice.tables.empty()) {
    finish_keyspace();
    return;
  }
  parts_.run_blocking(
      tables::kCollectorLane,
      [twice](tables::TableCache& cache) { return delete_after_grace(cache, twice); },
      [this](const base::Result<std::uint64_t>& deleted) {
        deleted_tables_ += deleted.value_or(0);
        deleted.has_value() ? finish_keyspace() : skip(deleted.error().context);
      });
}

// After an error, the next round tries again.
void TableCollector::forget_dropped() {
  change_store(
      parts_, targets_.back().store,
      [this](model::ObjectStoreRecord& now) { now.dropped.erase(targets_.back().keyspace); },
      [this](const base::Status&) { finish_keyspace(); });
}

void TableCollector::skip(const std::string& reason) {
  ++skipped_rounds_;
  parts_.log.write(LogLevel::info, fmt::format("unused tables in {}/{} are not deleted now: {}",
                                               targets_.back().location.url,
                                               targets_.back().location.folder, reason));
  finish_keyspace();
}

void TableCollector::finish_keyspace() {
  targets_.pop_back();
  begin_keyspace();
}

}  // namespace ostraka::cluster
