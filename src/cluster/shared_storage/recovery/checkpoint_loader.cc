#include "cluster/shared_storage/recovery/checkpoint_loader.h"

#include "cluster/shared_storage/checkpoint_objects.h"
#include "cluster/shared_storage/store_definition.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr std::size_t kCheckpointLoadsMax = 64;
constexpr base::Duration kCheckpointLoadPause = base::Duration::seconds(1);
constexpr base::Duration kCheckpointLoadKept = base::Duration::seconds(5);

base::Result<Checkpoint> read_named_checkpoint(tables::TableCache& cache,
                                               const model::ObjectStoreRecord& store,
                                               const std::string& key) {
  base::Error error{base::ErrorCode::object_damaged, store.url + "/" + key + " is missing"};
  for (const model::ObjectStoreRecord& place : places_of(store)) {
    if (!key.starts_with(place.folder)) {
      continue;
    }
    const base::Result<port::ObjectSizes> listed = list_folder(cache, {place.url, key});
    if (!listed.has_value()) {
      error = listed.error();
    } else if (listed->contains("")) {
      return read_checkpoint(cache, place.url, {key, listed->at("")});
    }
  }
  return std::unexpected(error);
}

}  // namespace

void CheckpointLoader::load(const model::Directory& directory, const model::ShardRecord& record,
                            std::shared_ptr<const model::Configuration> members,
                            std::function<void()> on_durable) {
  const auto keyspace =
      std::ranges::find(directory.keyspaces, record.bounds.keyspace, &model::KeyspaceRecord::id);
  const model::ObjectStoreRecord* const store =
      keyspace == directory.keyspaces.end() ? nullptr : store_of(directory, *keyspace);
  if (store == nullptr || (loads_.size() >= kCheckpointLoadsMax && !loads_.contains(record.id))) {
    return;
  }
  Load& load = loads_[record.id];
  load.asked_at = parts_.executor.now();
  if (!load.rows.has_value() || !load.rows->has_value()) {
    if (!load.is_fetching && load.asked_at >= load.retry_at) {
      fetch(*store, record, std::move(members));
    }
    return;
  }
  const std::unique_ptr<port::WriteBatch> batch = parts_.engine.new_batch();
  for (const kv::CheckpointRow& row : **load.rows) {
    batch->put(row.family, row.key, row.value);
  }
  if (parts_.engine.write(*batch).has_value()) {
    loads_.erase(record.id);
    written_[record.id] = record.bounds;
    tasks_.spawn(make_durable(record.id, std::move(on_durable)));
  }
}

void CheckpointLoader::fetch(const model::ObjectStoreRecord& store,
                             const model::ShardRecord& record,
                             std::shared_ptr<const model::Configuration> members) {
  // The standby role of the cluster that wrote the checkpoint does not apply to another.
  const bool is_own =
      record.checkpoint.starts_with(store.folder) && !codec::state_of(store).is_read_only;
  const kv::Successor successor{record.id, record.bounds, std::move(members), is_own};
  const auto job = [store, key = record.checkpoint,
                    successor](tables::TableCache& cache) -> base::Result<kv::CheckpointRows> {
    OSTRAKA_ASSIGN(const Checkpoint checkpoint, read_named_checkpoint(cache, store, key));
    return kv::rows_of_successor(checkpoint.rows, checkpoint.shard, successor);
  };
  const auto on_fetched = [this, shard = record.id](base::Result<kv::CheckpointRows> rows) {
    Load& load = loads_.at(shard);
    load.is_fetching = false;
    load.retry_at = parts_.executor.now() + kCheckpointLoadPause;
    load.rows = std::move(rows);
  };
  loads_.at(record.id).is_fetching = true;
  const auto lane = static_cast<unsigned>(kFirstLoadLane + (record.id.value() % kCheckpointLanes));
  tasks_.spawn(parts_.run_blocking(lane, job), on_fetched);
}

// A log without its state would count as a lost replica.
port::Task<> CheckpointLoader::make_durable(model::ShardId shard,
                                            std::function<void()> on_durable) {
  const auto flush = [this](const auto& done) { parts_.store.checkpoint(done); };
  while (!(co_await port::completion<base::Status>(flush)).has_value()) {
    co_await port::delay(kCheckpointLoadPause);
  }
  written_.erase(shard);
  on_durable();
}

void CheckpointLoader::tick() {
  std::erase_if(loads_, [this](const auto& each) {
    return !each.second.is_fetching &&
           parts_.executor.now() - each.second.asked_at >= kCheckpointLoadKept;
  });
}

std::string CheckpointLoader::problem() const {
  for (const auto& [shard, load] : loads_) {
    if (load.rows.has_value() && !load.rows->has_value()) {
      return fmt::format("cannot load the checkpoint of shard {}: {}", shard.value(),
                         load.rows->error().to_string());
    }
  }
  return {};
}

}  // namespace ostraka::cluster
