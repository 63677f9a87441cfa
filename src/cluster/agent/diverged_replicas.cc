#include "cluster/agent/diverged_replicas.h"

#include "cluster/agent/lost_files.h"
#include "cluster/agent/lost_write_report.h"
#include "cluster/directory/primary_backup_shards.h"
#include "port/task/wait.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr std::size_t kLostWritesChunkBytes = 256U << 10;  // log bytes read per turn
constexpr base::Duration kDivergedRetryDelay = base::Duration::seconds(1);

}  // namespace

DivergedReplicas::DivergedReplicas(const Parts& parts, std::function<void()> on_deleted)
    : parts_(parts), on_deleted_(std::move(on_deleted)) {}

void DivergedReplicas::check_shards(const std::vector<model::ShardId>& shards) {
  if (!replacing_.empty() || shards.empty() || parts_.executor.now() < retry_at_) {
    return;
  }
  for (const model::ShardId shard : shards) {
    const replica::Replica* copy = parts_.store.find(shard);
    if (copy == nullptr || !copy->leader().is_none()) {
      continue;
    }
    const protocol::ProtocolStatus status = copy->protocol().status();
    if (!status.diverged_after.has_value() || !has_other_primary(shard)) {
      continue;
    }
    // Entries received in a snapshot are not in this log. The node that acknowledged them has them.
    const model::LogIndex from = std::max(status.diverged_after->next(), status.first_index);
    const model::LostWrites lost{parts_.self, copy->protocol().term_at(status.durable_index), from,
                                 0};
    replacing_.spawn(replace(shard, lost, status.durable_index.next()));
    return;
  }
}

// If the new primary is also gone, the local replica may be the last one.
bool DivergedReplicas::has_other_primary(model::ShardId shard) const {
  const ReceivedShardReport* heard = parts_.reports.recent_report(shard);
  return heard != nullptr && heard->leader != parts_.self;
}

port::Task<> DivergedReplicas::replace(model::ShardId shard, model::LostWrites lost,
                                       model::LogIndex end) {
  base::Status saved = co_await save_writes(shard, &lost, end);
  if (saved.has_value() && lost.count != 0) {
    saved = co_await record_loss(shard, lost);
  }
  if (saved.has_value()) {
    delete_replica(shard, lost);
    co_return;
  }
  parts_.log.write(
      LogLevel::warning,
      fmt::format(
          "shard {}: writes lost in a failover cannot be saved yet, so the local replica waits: {}",
          shard.value(), saved.error().to_string()));
  retry_at_ = parts_.executor.now() + kDivergedRetryDelay;
}

port::Task<base::Status> DivergedReplicas::save_writes(model::ShardId shard,
                                                       model::LostWrites* lost,
                                                       model::LogIndex end) {
  using Entries = std::vector<port::LogEntry>;
  std::uint64_t file_bytes = 0;
  for (model::LogIndex next = lost->from; next < end;) {
    const port::Completion<base::Result<Entries>> read;
    parts_.wal.read(shard, next, end, kLostWritesChunkBytes, read.callback());
    OSTRAKA_CO_ASSIGN(const Entries entries, co_await read);
    if (entries.empty()) {
      co_return base::fail(base::ErrorCode::not_found);
    }
    std::string lines;
    for (const port::LogEntry& entry : entries) {
      lost->count += append_lost_writes(entry, lines);
    }
    next = entries.back().meta.index.next();
    if (lines.empty()) {
      continue;
    }
    const std::uint64_t offset = std::exchange(file_bytes, file_bytes + lines.size());
    auto write = [&files = parts_.files, path = file_of(shard, *lost), offset,
                  text = std::move(lines)] { return write_lost_chunk(files, path, offset, text); };
    OSTRAKA_CO_TRY(co_await port::run_blocking(store::Options().blocking_lane, std::move(write)));
  }
  co_return {};
}

port::Task<base::Status> DivergedReplicas::record_loss(model::ShardId shard,
                                                       model::LostWrites lost) {
  while (true) {
    OSTRAKA_CO_ASSIGN(ReadDirectory now, co_await parts_.directory.read());
    const std::vector<model::ShardRecord>& shards = now.directory.shards;
    const auto record = std::ranges::find(shards, shard, &model::ShardRecord::id);
    if (record == shards.end() ||
        (record->lost.epoch == lost.epoch && record->lost.count >= lost.count)) {
      co_return {};
    }
    model::ShardRecord next = *record;
    next.lost = lost;
    DirectoryChange change;
    change.put(next);
    // The result is ignored: the next directory read shows whether the change was committed.
    static_cast<void>(co_await parts_.directory.change(std::move(now), std::move(change)));
  }
}

void DivergedReplicas::delete_replica(model::ShardId shard, const model::LostWrites& lost) {
  const replica::Replica* copy = parts_.store.find(shard);
  if (copy == nullptr || !copy->protocol().status().diverged_after.has_value()) {
    return;  // the replica has moved away
  }
  if (!has_other_primary(shard)) {
    return;
  }
  lost_writes_ += lost.count;
  const std::string loss =
      lost.count == 0
          ? std::string("the local replica is ahead of its primary's log")
          : fmt::format("a failover lost {} writes from entry {} on, which are saved in {}",
                        lost.count, lost.from.value(), file_of(shard, lost));
  parts_.log.write(LogLevel::warning,
                   fmt::format("shard {}: {}; the replica is replaced", shard.value(), loss));
  parts_.store.delete_keyspace_shard(shard);
  on_deleted_();
}

}  // namespace ostraka::cluster
