#include "cluster/shared_storage/takeover.h"

#include "cluster/shared_storage/checkpoint_objects.h"
#include "cluster/shared_storage/store_definition.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

namespace ostraka::cluster {
namespace {

constexpr unsigned kTakeoversAtOnce = 8;
constexpr base::Duration kTakeoverRetry = base::Duration::milliseconds(500);

}  // namespace

void Takeover::tick() {
  const std::vector<model::ShardId> needing = parts_.store.shards_needing_checkpoint();
  std::erase_if(shards_, [&needing](const auto& each) {
    return each.second.next_at != base::Instant::never() &&
           !std::ranges::binary_search(needing, each.first);
  });
  for (const model::ShardId shard : needing) {
    Attempts& attempts = shards_[shard];
    if (running_ < kTakeoversAtOnce && parts_.executor.now() >= attempts.next_at) {
      attempts.next_at = base::Instant::never();
      ++running_;
      tasks_.spawn(load(shard, tables::kFirstStoreLane + (started_++ % tables::kStoreLanes)),
                   [this, shard](const base::Status& status) { on_end(shard, status); });
    }
  }
}

port::Task<base::Status> Takeover::load(model::ShardId shard, unsigned lane) {
  const router::ShardMap& map = parts_.router.map();
  const model::ShardRecord* const record = map.shard(shard);
  const model::KeyspaceRecord* const keyspace =
      record == nullptr ? nullptr : map.keyspace(record->bounds.keyspace);
  const model::ObjectStoreRecord* const store =
      keyspace == nullptr ? nullptr : store_of(map.directory(), *keyspace);
  if (store == nullptr) {
    co_return base::fail(base::ErrorCode::not_found, "the directory does not list the shard");
  }
  const std::string upper = record->bounds.upper;
  const auto read = [store = *store, id = keyspace->id, shard](tables::TableCache& cache) {
    return checkpoints_of_shard(cache, store, id, shard);
  };
  OSTRAKA_CO_ASSIGN(const std::vector<Checkpoint> found, co_await parts_.run_blocking(lane, read));
  base::Status status =
      base::fail(base::ErrorCode::snapshot_required, "the store has no checkpoint with its bounds");
  for (const Checkpoint& checkpoint : found) {
    // The replay would repeat a split, and overwrite the child's replica on this node.
    if (checkpoint.bounds.upper != upper) {
      break;
    }
    const auto put_rows = [&checkpoint](port::WriteBatch& batch) {
      for (const kv::CheckpointRow& row : checkpoint.rows) {
        batch.put(row.family, row.key, row.value);
      }
    };
    status = parts_.store.load_checkpoint(shard, {checkpoint.index, checkpoint.term},
                                          checkpoint.bounds, put_rows);
    if (status.has_value()) {
      parts_.log.write(LogLevel::info,
                       fmt::format("shard {}: no full replica responds, so this node continues "
                                   "from the checkpoint at log index {}",
                                   shard.value(), checkpoint.index.value()));
    }
    if (status.has_value() || status.error().code != base::ErrorCode::snapshot_required) {
      break;
    }
  }
  co_return status;
}

void Takeover::on_end(model::ShardId shard, const base::Status& status) {
  --running_;
  const bool has_failed = !status.has_value() && status.error().code != base::ErrorCode::busy &&
                          status.error().code != base::ErrorCode::not_found;
  shards_[shard] = {.next_at = parts_.executor.now() + kTakeoverRetry,
                    .error = has_failed ? std::optional(status.error()) : std::nullopt};
}

std::string Takeover::warning() const {
  for (const auto& [shard, attempts] : shards_) {
    if (attempts.error.has_value()) {
      return fmt::format("cannot take over shard {} from its checkpoint: {}", shard.value(),
                         attempts.error->context);
    }
  }
  return {};
}

}  // namespace ostraka::cluster
