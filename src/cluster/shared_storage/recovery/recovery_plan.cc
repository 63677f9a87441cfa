#include "cluster/shared_storage/recovery/recovery_plan.h"

#include "cluster/directory/key_text.h"
#include "codec/txn/mvcc.h"
#include "model/cache_lookup.h"
#include "model/shard_id_ranges.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <tuple>
#include <utility>

namespace ostraka::cluster {
namespace {

base::Error gap_error(const model::KeyspaceRecord& keyspace, const KeyspaceCheckpoints& stored,
                      const model::ShardBounds& gap) {
  for (const CoverPiece& piece : select_cover(stored.found, gap, MissingTables::accepted)) {
    if (piece.source != nullptr && piece.source->missing_table.has_value()) {
      return {
          base::ErrorCode::not_found,
          fmt::format("keyspace '{}' needs the table {}/{}, which is missing in the store",
                      keyspace.name, keyspace.id.value(), name_of(*piece.source->missing_table))};
    }
  }
  return {base::ErrorCode::not_found, fmt::format("the store has no checkpoint of keyspace '{}' {}",
                                                  keyspace.name, range_text(gap))};
}

// The checkpoint has the database's writes from before this time; 0 if no such time is known.
base::WallTime complete_until(const Checkpoint& checkpoint) {
  const codec::Timestamp closed_at = checkpoint.keyspace.succession.closed_at;
  if (is_being_filled(checkpoint.keyspace)) {
    return {};
  }
  return closed_at == 0
             ? checkpoint.taken
             : std::min(checkpoint.taken,
                        base::WallTime::from_milliseconds(closed_at / codec::kTimestampsPerMs));
}

// Null if there is none.
const Checkpoint* last_taken(const KeyspaceCheckpoints& stored) {
  const auto last = std::ranges::min_element(stored.found, [](const auto& a, const auto& b) {
    return std::tie(a.generation, b.name.taken_ms) < std::tie(b.generation, a.name.taken_ms);
  });
  return last == stored.found.end() ? nullptr : &last->content;
}

// A keyspace as its last checkpoint describes it.
struct StoredKeyspace {
  model::KeyspaceRecord record;
  base::WallTime taken;
  bool is_complete = false;  // every key has a checkpoint from a time when it had all its data

  // It served its database until a migration's cutover, and still has its keys.
  [[nodiscard]] bool is_former() const {
    return record.phase == model::MigrationPhase::retired ||
           record.phase == model::MigrationPhase::replaced;
  }
};

StoredKeyspace describe_stored(const KeyspaceCheckpoints& stored, const Checkpoint& last) {
  const auto has_data = [](const CoverPiece& piece) {
    return piece.source != nullptr && !is_being_filled(piece.source->content.keyspace) &&
           piece.source->content.keyspace.phase != model::MigrationPhase::vacated;
  };
  return {.record = last.keyspace,
          .taken = last.taken,
          .is_complete = std::ranges::all_of(
              select_cover(stored.found, {}, MissingTables::accepted), has_data)};
}

// Null if the keyspace is to be attached. The shards of a migration's source and target record the
// cutover one by one, so the source stands in until the target is complete. A dropped keyspace has
// checkpoints until the collector has run, and a later keyspace may have taken its name or number.
const char* reason_to_skip(const StoredKeyspace& stored, const std::vector<StoredKeyspace>& all,
                           const AttachPlan& later, const AttachOptions& options) {
  const model::KeyspaceRecord record = as_served(stored.record);
  if (options.skipped_keyspaces.contains(record.name)) {
    return "as requested";
  }
  if (is_being_filled(record) ||
      (is_hidden(stored.record) && !(stored.is_former() && stored.is_complete))) {
    return "it was part of a migration, and did not serve clients";
  }
  if (!stored.is_complete && std::ranges::any_of(all, [&record](const StoredKeyspace& other) {
        return other.is_complete && origin_of(other.record) == origin_of(record);
      })) {
    return "its new shards are incomplete in the store, so its former shards are used";
  }
  const bool is_replaced = std::ranges::any_of(later.keyspaces, [&record](const auto& other) {
    return other.record.name == record.name || other.record.database == record.database;
  });
  return is_replaced ? "a later keyspace has its name or database" : nullptr;
}

void adopt_record(model::KeyspaceRecord& record, const std::string& store) {
  record.store = store;
  record.phase = model::MigrationPhase::serving;
  record.progress.clear();
  record.succession = {};
  record.pipeline_order = pipeline_order_of(record);
  // Every cluster has these databases.
  record.database = record.database < model::kDatabasesWithOwnLimit ? 0 : record.database;
}

base::Status check_no_clash(const model::Directory& directory,
                            const model::KeyspaceRecord& record) {
  for (const model::KeyspaceRecord& other : directory.keyspaces) {
    const char* const shared =
        other.name == record.name                                   ? "name"
        : record.database != 0 && other.database == record.database ? "database number"
        : other.id == record.id || origin_of(other) == record.id || lineage_of(other) == record.id
            ? "ID, which is part of its stored keys,"
            : nullptr;
    if (shared != nullptr) {
      return base::fail(
          base::ErrorCode::already_exists,
          fmt::format(
              "the stored keyspace '{}' has the same {} as '{}' in this cluster: attach the "
              "store to a new cluster",
              record.name, shared, other.name));
    }
  }
  for (const auto& [name, store] : directory.stores.by_name) {
    if (store.dropped.contains(record.id)) {
      return base::fail(
          base::ErrorCode::already_exists,
          fmt::format("the stored keyspace '{}' has the ID of a dropped keyspace, whose "
                      "tables are still being deleted in the store '{}'",
                      record.name, name));
    }
  }
  return {};
}

// The collector tells from a table's name whether its shard may still commit it, so no new shard
// may get the ID of an old one.
void reserve_ids(model::Directory& directory, const KeyspaceCheckpoints& stored) {
  const auto reserve = [&directory](model::ShardId shard) {
    directory.next_shard =
        std::max(directory.next_shard, model::ShardId(model::shard_number_of(shard).value() + 1));
  };
  for (const FoundCheckpoint& found : stored.found) {
    directory.next_keyspace = std::max(
        directory.next_keyspace, model::KeyspaceId(found.content.bounds.keyspace.value() + 1));
    reserve(found.name.shard);
    for (const tables::TableId& table : found.content.tables) {
      reserve(table.shard);
    }
  }
}

// Fills in the records as the old cluster had them.
base::Result<AttachPlan> choose_keyspaces(const StoreSurvey& survey, const AttachOptions& options) {
  std::vector<StoredKeyspace> all;
  for (const auto& [id, stored] : survey.keyspaces) {
    if (const Checkpoint* const last = last_taken(stored)) {
      all.push_back(describe_stored(stored, *last));
    } else if (!stored.own.empty() &&
               !options.skipped_keyspaces.contains(std::to_string(id.value()))) {
      return base::fail(
          base::ErrorCode::not_found,
          fmt::format("the checkpoints of the keyspace with ID {0} are damaged, or of "
                      "another history; to go on without it, add --skip-keyspace {0}",
                      id.value()));
    }
  }
  std::ranges::sort(all, std::ranges::greater(), [](const StoredKeyspace& each) {
    return std::tuple(!each.is_former(), each.record.succession.closed_at, each.taken,
                      each.record.id);
  });
  AttachPlan plan;
  for (const StoredKeyspace& stored : all) {
    if (const char* const reason = reason_to_skip(stored, all, plan, options)) {
      plan.skipped.push_back(fmt::format("{}: {}", stored.record.name, reason));
    } else {
      plan.keyspaces.push_back({.record = as_served(stored.record)});
    }
  }
  if (plan.keyspaces.empty()) {
    return base::fail(base::ErrorCode::not_found, "the folder has no keyspace to attach");
  }
  plan.store = options.store.empty() ? plan.keyspaces.front().record.store : options.store;
  return plan;
}

}  // namespace

base::Result<RecoveredRange> recover_range(model::Directory& directory,
                                           const model::KeyspaceRecord& keyspace,
                                           const KeyspaceCheckpoints& stored,
                                           const model::ShardBounds& lost) {
  model::Epoch epoch = lost.epoch;
  for (const FoundCheckpoint& found : stored.found) {
    epoch = overlap(found.content.bounds, lost) ? std::max(epoch, found.name.epoch) : epoch;
  }
  RecoveredRange range;
  for (const CoverPiece& piece : select_cover(stored.found, lost)) {
    model::ShardRecord shard;
    shard.bounds = piece.source == nullptr ? lost : piece.source->content.bounds;
    shard.bounds.lower = piece.lower;
    shard.bounds.upper = piece.upper;
    if (piece.source == nullptr) {
      return std::unexpected(gap_error(keyspace, stored, shard.bounds));
    }
    shard.bounds.epoch = epoch.next();
    shard.id =
        model::with_shared_storage(model::with_engine(directory.next_shard, keyspace.engine));
    directory.next_shard = model::ShardId(directory.next_shard.value() + 1);
    shard.checkpoint = piece.source->location.folder + name_of(piece.source->name);
    const base::WallTime taken = complete_until(piece.source->content);
    range.lost_after = range.shards.empty() ? taken : std::min(range.lost_after, taken);
    range.shards.push_back(std::move(shard));
  }
  return range;
}

base::Result<AttachPlan> plan_attach(model::Directory& directory, const StoreSurvey& survey,
                                     const AttachOptions& options) {
  OSTRAKA_ASSIGN(AttachPlan plan, choose_keyspaces(survey, options));
  for (const auto& [name, store] : directory.stores.by_name) {
    if (store.folder == survey.store.folder) {
      return base::fail(
          base::ErrorCode::already_exists,
          fmt::format("this cluster has the folder already, as the store '{}'", name));
    }
    if (name == plan.store) {
      return base::fail(
          base::ErrorCode::already_exists,
          fmt::format("this cluster has a store '{}': choose another with --name", name));
    }
  }
  for (const auto& [id, stored] : survey.keyspaces) {
    reserve_ids(directory, stored);
  }
  for (auto& [record, range] : plan.keyspaces) {
    adopt_record(record, plan.store);
    OSTRAKA_TRY(check_no_clash(directory, record));
    base::Result<RecoveredRange> recovered = recover_range(
        directory, record, survey.keyspaces.at(record.id),
        {.keyspace = record.id, .partition = record.partition, .lower = {}, .upper = {}});
    if (!recovered.has_value()) {
      recovered.error().context += "; to go on without it, add --skip-keyspace " + record.name;
    }
    OSTRAKA_ASSIGN(range, std::move(recovered));
  }
  return plan;
}

}  // namespace ostraka::cluster
