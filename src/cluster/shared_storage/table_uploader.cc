#include "cluster/shared_storage/table_uploader.h"

#include "base/planted_bug.h"
#include "cluster/shared_storage/store_definition.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr base::Duration kSharedReplicaPoll = base::Duration::milliseconds(200);
// An entry that has not been applied by then is probably lost.
constexpr base::Duration kManifestStepLimit = base::Duration::seconds(10);
constexpr base::Duration kStuckLimit = base::Duration::seconds(3);
// Each attempt adds an entry to the log.
constexpr base::Duration kFailedJobPause = base::Duration::seconds(2);
// A compaction would upload the same tables again before it meets the damage.
constexpr base::Duration kDamagedJobPause = base::Duration::seconds(60);

}  // namespace

void TableUploader::tick() {
  for (unsigned slot = 0; slot < slots_.size(); ++slot) {
    if (slots_[slot].has_value() && !advance(slot)) {
      if (const std::optional<SharedReplica> shared = find(slots_[slot]->shard)) {
        shared->storage.expect_job(0);
      }
      slots_[slot].reset();
      poll_at_ = {};
    }
  }
  if (parts_.executor.now() >= poll_at_) {
    poll_at_ = parts_.executor.now() + kSharedReplicaPoll;
    poll_replicas();
  }
}

void TableUploader::update_use(const std::vector<SharedReplica>& replicas) {
  std::map<model::KeyspaceId, KeyspaceUse> before = std::exchange(keyspaces_, {});
  std::map<model::KeyspaceId, const model::ObjectStoreRecord*> stores;
  for (const SharedReplica& shared : replicas) {
    KeyspaceUse& use = keyspaces_[shared.keyspace.id];
    use.unflushed_bytes += shared.storage.unflushed_bytes();
    use.runs_max = std::max(use.runs_max, shared.storage.manifest().runs.size());
    ++use.replicas;
    stores[shared.keyspace.id] = &shared.store;
  }
  for (auto& [keyspace, use] : keyspaces_) {
    // Nothing says when an outage will end, so writers may use the whole backlog then.
    if (!monitor_.error_of(*stores.at(keyspace)).has_value()) {
      use.pace = before[keyspace].pace;
      use.pace.update(use.unflushed_bytes, parts_.tables->options().backlog_bytes,
                      parts_.executor.now());
    }
  }
}

// A shard gets its share of the recent writes, and at least an equal share.
std::uint64_t TableUploader::write_rate_of(const SharedReplica& shared) const {
  const KeyspaceUse& use = keyspaces_.at(shared.keyspace.id);
  const double share = std::max(static_cast<double>(shared.storage.unflushed_bytes()) /
                                    static_cast<double>(use.unflushed_bytes + 1),
                                1 / static_cast<double>(use.replicas));
  return static_cast<std::uint64_t>(
      std::ceil(share * static_cast<double>(use.pace.bytes_per_second())));
}

void TableUploader::poll_replicas() {
  std::vector<SharedReplica> replicas;
  for (const model::ShardId shard : parts_.store.shards()) {
    if (const std::optional<SharedReplica> shared = find(shard)) {
      replicas.push_back(*shared);
    }
  }
  update_use(replicas);
  checkpoints_.poll(replicas);
  std::map<model::ShardId, LedShard> before = std::exchange(led_, {});
  std::multimap<base::Instant, const SharedReplica*> by_last_job;
  for (const SharedReplica& shared : replicas) {
    shared.replica.set_backlog_error(backlog_error_of(shared));
    shared.storage.set_write_rate(write_rate_of(shared));
    help_if_stuck(shared);
    const kv::StateMachine& state = shared.replica.state_machine();
    if (!shared.replica.leads() || state.freeze().has_value()) {
      continue;
    }
    for (const tables::Run& run : shared.storage.manifest().runs) {
      keyspaces_[shared.keyspace.id].led_table_bytes += tables::bytes_of(run);
    }
    const auto known = before.find(shared.shard);
    LedShard& led = led_[shared.shard];
    led = known != before.end() && known->second.epoch == state.bounds()->epoch
              ? std::move(known->second)
              : LedShard{.epoch = state.bounds()->epoch};
    led.unflushed_since = !shared.storage.needs_flush()
                              ? base::Instant::never()
                              : std::min(led.unflushed_since, parts_.executor.now());
    by_last_job.emplace(led.last_started, &shared);
  }
  for (const auto& [last_started, shared] : by_last_job) {
    begin(*shared);
  }
}

// A replica that was unassigned for a while may need tables that were collected meanwhile. The node
// that proposed an entry had its blocks, even if the store has lost them, so that node must lead
// and send snapshots.
void TableUploader::help_if_stuck(const SharedReplica& shared) {
  if (shared.replica.lacks_table() && !std::exchange(has_indexed_old_cache_, true)) {
    tasks_.spawn(index_old_cache());
  }
  if (!shared.replica.lacks_table() || shared.replica.leader().is_none() ||
      (!shared.replica.leads() && monitor_.error_of(shared.store).has_value())) {
    stuck_since_.erase(shared.shard);
    return;
  }
  const base::Instant now = parts_.executor.now();
  if (now - stuck_since_.try_emplace(shared.shard, now).first->second >= kStuckLimit) {
    stuck_since_.erase(shared.shard);
    const bool has_handed_over = shared.replica.leads() && hand_over(shared.replica);
    if (!has_handed_over && !monitor_.error_of(shared.store).has_value()) {
      parts_.store.skip_missing_table(shared.shard);
    }
  }
}

port::Task<> TableUploader::index_old_cache() {
  const std::size_t blocks = co_await parts_.run_blocking(
      tables::kOldCacheLane,
      [](tables::TableCache& cache) { return cache.disk().index_old_segments(); });
  parts_.log.write(LogLevel::warning,
                   fmt::format("a committed write needs a table that cannot be read; trying "
                               "the {} blocks that were cached before this node started",
                               blocks));
}

// The leader does not know which voter can apply the entry. Returns false if none has data.
bool TableUploader::hand_over(replica::Replica& leader) {
  std::vector<protocol::PeerStatus> peers = leader.status().protocol.peers;
  std::erase_if(peers, [&leader](const protocol::PeerStatus& peer) {
    return peer.learner || !peer.recently_active || peer.id == leader.leader() ||
           leader.protocol().configuration().is_log_only(peer.id);
  });
  if (!peers.empty()) {
    leader.transfer_leadership(peers[parts_.prng.below(peers.size())].id,
                               [](const base::Status&) {});
  }
  return !peers.empty();
}

std::optional<base::Error> TableUploader::backlog_error_of(const SharedReplica& shared) const {
  const std::uint64_t limit = parts_.tables->options().backlog_bytes;
  if (keyspaces_.at(shared.keyspace.id).unflushed_bytes < limit) {
    return std::nullopt;
  }
  const std::optional<base::Error> outage = monitor_.error_of(shared.store);
  const std::string text =
      fmt::format("the writes that wait for the store '{}' have reached --store-backlog-mb {}",
                  shared.keyspace.store, limit >> 20U);
  return outage.has_value()
             ? base::Error{base::ErrorCode::store_unavailable, text + ": " + outage->context}
             : base::Error{base::ErrorCode::busy, text};
}

// Flushes go first, because they bound the local data. Beyond twice the usual number of runs,
// compactions go first and the backlog slows the writers down. A whole compaction can take minutes,
// so slowed writers still get a flush between its steps, less often with each further run.
std::optional<TableUploader::Work> TableUploader::due_work(const SharedReplica& shared) {
  const tables::Options& options = parts_.tables->options();
  const tables::Manifest& manifest = shared.storage.manifest();
  const LedShard& led = led_.at(shared.shard);
  const base::Instant now = parts_.executor.now();
  const std::uint64_t bytes = shared.storage.unflushed_bytes();
  const KeyspaceUse& use = keyspaces_.at(shared.keyspace.id);
  const bool flushes =
      shared.storage.needs_flush() && now >= led.retry_at[std::to_underlying(Work::flush)] &&
      (bytes >= options.flush_bytes || now - led.unflushed_since >= options.flush_after ||
       use.unflushed_bytes >= options.backlog_bytes / 2 || use.pace.is_limited() ||
       checkpoints_.is_urgent(shared));
  const bool compacts =
      now >= led.retry_at[std::to_underlying(Work::compaction)] &&
      (led.rest.has_value() || tables::plan_compaction(manifest, options.runs_max).has_value());
  const std::size_t runs_allowed =
      (2 * options.runs_max) + (use.pace.is_limited() ? led.compactions_since_flush : 0);
  if (compacts && (!flushes || manifest.runs.size() >= runs_allowed)) {
    return Work::compaction;
  }
  return flushes ? std::optional(Work::flush) : std::nullopt;
}

void TableUploader::begin(const SharedReplica& shared) {
  auto* const slot = std::ranges::find_if(slots_, [](const auto& each) { return !each; });
  if (slot == slots_.end() || !monitor_.has_read_marker(shared.store) ||
      monitor_.is_read_only(shared.store) || std::ranges::any_of(slots_, [&](const auto& each) {
        return each && each->shard == shared.shard;
      })) {
    return;
  }
  const std::optional<Work> work = due_work(shared);
  if (!work.has_value()) {
    return;
  }
  const kv::BeginJob step{.token = parts_.prng.next() | 1U};
  shared.storage.expect_job(step.token);
  if (shared.replica.propose_manifest_step(kv::encode(step)).has_value()) {
    led_.at(shared.shard).last_started = parts_.executor.now();
    *slot = Running{.shard = shared.shard,
                    .work = *work,
                    .location = location_of(shared.store, shared.keyspace.id),
                    .deadline = parts_.executor.now() + kManifestStepLimit};
    if (*work == Work::flush && parts_.may_write_checkpoints()) {
      (*slot)->draft = begin_draft(parts_, shared);
    }
  }
}

bool TableUploader::advance(unsigned slot) {
  Running& running = *slots_[slot];
  const std::optional<SharedReplica> shared = find(running.shard);
  if (!shared.has_value() || !shared->replica.leads() || !led_.contains(running.shard) ||
      parts_.executor.now() >= running.deadline) {
    return false;
  }
  if (running.job == nullptr) {
    std::optional<kv::BegunJob> begun = shared->storage.take_job();
    return !begun.has_value() || start_job(slot, *std::move(begun));
  }
  if (shared->storage.manifest().sequence != running.commit.manifest.sequence) {
    on_job_closed(running, *shared);
    if (planted(base::PlantedBug::tables_commit_before_upload) && running.is_proposed) {
      parts_.executor.run_blocking(
          tables::kFirstJobLane + slot, [writer = running.writer] { writer->upload_postponed(); },
          [] {});
    }
    return false;
  }
  if (running.is_uploaded && !running.is_proposed) {
    running.is_proposed =
        shared->replica.propose_manifest_step(kv::encode(running.commit)).has_value();
  }
  return true;
}

void TableUploader::on_job_closed(Running& running, const SharedReplica& shared) {
  if (!running.is_proposed) {
    return;
  }
  ++(running.work == Work::flush ? flushes_ : compactions_);
  // A split or a merge may have closed the job instead of its commit.
  if (running.draft != nullptr &&
      shared.storage.manifest().flushed_version == running.commit.manifest.flushed_version) {
    checkpoints_.add_flushed(std::move(running.draft));
  }
}

// The job's snapshot has the state before its first entry. The checkpoint is that state with the
// new tables, and with the manifest's old position, so that replaying the job's entries changes it
// as on every replica.
port::Task<base::Result<tables::JobResult>> TableUploader::flush(unsigned slot,
                                                                 tables::JobContext context,
                                                                 tables::JobStart start) {
  SharedDraft draft = std::exchange(slots_[slot]->draft, nullptr);
  if (draft != nullptr && draft->checkpoint.bounds.epoch != slots_[slot]->commit.epoch) {
    draft.reset();
  }
  if (draft != nullptr) {
    const base::Status read =
        co_await read_draft_rows(&parts_.engine, start.local_rows.get(), draft);
    if (!read.has_value()) {
      parts_.log.write(LogLevel::warning,
                       "a flush gets no checkpoint: " + read.error().to_string());
      draft.reset();
    }
  }
  const std::shared_ptr<const tables::Manifest> before = start.manifest;
  OSTRAKA_CO_ASSIGN(tables::JobResult result,
                    co_await tables::flush(std::move(context), std::move(start)));
  if (draft != nullptr) {
    tables::Manifest manifest = result.manifest;
    manifest.sequence = before->sequence - 1;
    manifest.flushed_version = before->flushed_version;
    kv::replace_manifest(draft->checkpoint.rows, draft->checkpoint.shard, manifest);
    set_manifest(*draft, parts_.tables->track(std::move(manifest)));
    slots_[slot]->draft = std::move(draft);
  }
  co_return result;
}

bool TableUploader::start_job(unsigned slot, kv::BegunJob begun) {
  Running& running = *slots_[slot];
  LedShard& led = led_.at(running.shard);
  const tables::Manifest& manifest = *begun.start.manifest;
  running.commit = std::move(begun.commit);
  running.commit.manifest.sequence = manifest.sequence;
  running.deadline = base::Instant::never();
  tables::JobContext context{.lane = tables::kFirstJobLane + slot,
                             .local = parts_.engine,
                             .tables = parts_.tables,
                             .location = running.location,
                             .random = parts_.prng.next()};
  const auto on_done = [this, slot](auto result) { on_uploaded(slot, std::move(result)); };
  running.job = std::make_unique<port::TaskGroup>(parts_.executor);
  if (running.work == Work::flush) {
    running.job->spawn(flush(slot, std::move(context), std::move(begun.start)), on_done);
    return true;
  }
  const bool continues =
      led.rest.has_value() && led.rest->older_runs + led.rest->merged_runs <= manifest.runs.size();
  led.rest =
      continues ? led.rest : tables::plan_compaction(manifest, parts_.tables->options().runs_max);
  if (led.rest.has_value()) {
    running.job->spawn(tables::compact(std::move(context), std::move(begun.start), *led.rest),
                       on_done);
  }
  return led.rest.has_value();
}

void TableUploader::on_uploaded(unsigned slot, base::Result<tables::JobResult> result) {
  Running& running = *slots_[slot];
  const base::Instant now = parts_.executor.now();
  const auto led = led_.find(running.shard);
  running.deadline = now;
  if (led == led_.end()) {
    return;
  }
  if (!result.has_value()) {
    led->second.retry_at[std::to_underlying(running.work)] =
        now + (result.error().code == base::ErrorCode::object_damaged ? kDamagedJobPause
                                                                      : kFailedJobPause);
    parts_.log.write(LogLevel::warning,
                     fmt::format("a {} failed and will be repeated: {}",
                                 running.work == Work::flush ? "flush" : "compaction",
                                 result.error().to_string()));
    return;
  }
  if (running.work == Work::flush) {
    led->second.unflushed_since = base::Instant::never();
    led->second.compactions_since_flush = 0;
  } else {
    ++led->second.compactions_since_flush;
    led->second.rest = std::move(result->rest);
  }
  running.commit.manifest = std::move(result->manifest);
  running.writer = std::move(result->writer);
  running.is_uploaded = true;
  running.deadline = now + kManifestStepLimit;
}

}  // namespace ostraka::cluster
