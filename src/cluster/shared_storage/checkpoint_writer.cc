#include "cluster/shared_storage/checkpoint_writer.h"

#include "cluster/shared_storage/checkpoint_objects.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr base::Duration kFailedCheckpointPause = base::Duration::seconds(2);

bool has_log_only_member(const model::Configuration& configuration) {
  return std::ranges::any_of(
      std::array{&configuration.voters, &configuration.voters_outgoing, &configuration.learners},
      [](const auto* members) {
        return std::ranges::any_of(*members, &model::Member::is_log_only);
      });
}

}  // namespace

void CheckpointWriter::poll(const std::vector<SharedReplica>& replicas) {
  std::map<model::ShardId, LedShard> before = std::exchange(led_, {});
  if (!parts_.may_write_checkpoints()) {
    return;
  }
  std::multimap<base::Instant, const SharedReplica*> due;
  for (const SharedReplica& shared : replicas) {
    if (!shared.replica.leads() || shared.replica.state_machine().freeze().has_value() ||
        monitor_.is_read_only(shared.store)) {
      continue;
    }
    LedShard& led = led_[shared.shard] = std::move(before[shared.shard]);
    const bool is_current =
        led.stored.has_value() && led.stored->index == shared.replica.applied() &&
        led.stored->keyspace == shared.keyspace &&
        led.stored->has_sources == monitor_.has_sources(shared.store) &&
        led.stored->location == checkpoint_location_of(shared.store, shared.keyspace.id);
    led.changed_at =
        is_current ? base::Instant::never() : std::min(led.changed_at, parts_.executor.now());
    if (is_due(shared, led)) {
      due.emplace(is_urgent(shared) ? base::Instant() : led.changed_at, &shared);
    }
  }
  for (const auto& [since, shared] : due) {
    begin(*shared, led_.at(shared->shard));
  }
}

void CheckpointWriter::add_flushed(SharedDraft draft) {
  if (const auto led = led_.find(draft->checkpoint.shard); led != led_.end()) {
    led->second.waiting = std::move(draft);
  }
}

bool CheckpointWriter::is_urgent(const SharedReplica& shared) const {
  const kv::StateMachine& state = shared.replica.state_machine();
  const auto led = led_.find(shared.shard);
  if (led == led_.end() || led->second.waiting != nullptr ||
      std::ranges::find(writing_, shared.shard) != writing_.end()) {
    return false;
  }
  const std::optional<Stored>& stored = led->second.stored;
  const bool has_one = stored.has_value() && stored->epoch == state.bounds()->epoch &&
                       stored->term == state.applied_term() &&
                       stored->location == checkpoint_location_of(shared.store, shared.keyspace.id);
  if (stored.has_value() &&
      (stored->keyspace.database != shared.keyspace.database ||
       is_being_filled(stored->keyspace) != is_being_filled(shared.keyspace))) {
    return true;  // a migration has switched, and the store must show which keyspace serves
  }
  return !has_one &&
         (monitor_.has_sources(shared.store) ||
          (state.configuration() != nullptr && has_log_only_member(*state.configuration())));
}

std::optional<base::Duration> CheckpointWriter::oldest_change_age() const {
  const base::Instant now = parts_.executor.now();
  base::Instant oldest = now;
  for (const auto& [shard, led] : led_) {
    oldest = std::min(oldest, led.changed_at);
  }
  return led_.empty() ? std::nullopt : std::optional(now - oldest);
}

bool CheckpointWriter::is_due(const SharedReplica& shared, const LedShard& led) const {
  const base::Instant now = parts_.executor.now();
  const bool is_old =
      led.changed_at <= now && now - led.changed_at >= parts_.tables->options().flush_after;
  return now >= led.retry_at && monitor_.has_read_marker(shared.store) &&
         (led.waiting != nullptr ||
          (!shared.storage.needs_flush() && (is_old || is_urgent(shared))));
}

void CheckpointWriter::begin(const SharedReplica& shared, LedShard& led) {
  auto* const slot = std::ranges::find(writing_, model::ShardId());
  if (slot == writing_.end() || std::ranges::find(writing_, shared.shard) != writing_.end()) {
    return;
  }
  *slot = shared.shard;
  const unsigned lane = kFirstCheckpointLane + static_cast<unsigned>(slot - writing_.begin());
  const auto on_done = [this, slot](const base::Status& status) {
    const auto failed = led_.find(std::exchange(*slot, {}));
    if (status.has_value() || failed == led_.end()) {
      return;
    }
    failed->second.retry_at = parts_.executor.now() + kFailedCheckpointPause;
    parts_.log.write(LogLevel::warning, fmt::format("a checkpoint failed and will be repeated: {}",
                                                    status.error().to_string()));
  };
  tasks_.spawn(write(shared.shard, led.waiting, lane), on_done);
}

// Null while the shard has rows that are not flushed, or not dropped yet.
port::Task<base::Result<SharedDraft>> CheckpointWriter::draft_present_state(model::ShardId shard) {
  const std::optional<SharedReplica> shared = find_shared_replica(parts_, shard);
  if (!shared.has_value() || !shared->replica.state_machine().write_out().has_value()) {
    co_return nullptr;
  }
  const SharedDraft draft = begin_draft(parts_, *shared);
  set_manifest(*draft, shared->storage.engine().manifest());
  const std::unique_ptr<port::EngineSnapshot> snapshot = parts_.engine.snapshot();
  OSTRAKA_CO_ASSIGN(const bool is_flushed,
                    co_await is_all_flushed(&parts_.engine, snapshot.get(), draft));
  if (!is_flushed) {
    co_return nullptr;
  }
  OSTRAKA_CO_TRY(co_await read_draft_rows(&parts_.engine, snapshot.get(), draft));
  co_return draft;
}

port::Task<base::Status> CheckpointWriter::write(model::ShardId shard, SharedDraft draft,
                                                 unsigned lane) {
  if (draft == nullptr) {
    OSTRAKA_CO_ASSIGN(draft, co_await draft_present_state(shard));
  }
  const std::optional<SharedReplica> shared = find_shared_replica(parts_, shard);
  if (draft == nullptr || !shared.has_value() || !monitor_.has_read_marker(shared->store)) {
    co_return {};
  }
  // A state from before the end of a copy must not pass for that of a serving keyspace.
  if (!is_being_filled(draft->checkpoint.keyspace)) {
    draft->checkpoint.keyspace = shared->keyspace;
  }
  draft->checkpoint.store = codec::state_of(shared->store);
  const tables::Location location = checkpoint_location_of(shared->store, shared->keyspace.id);
  const auto put = [location, draft, random = parts_.prng.next()](tables::TableCache& cache) {
    return put_checkpoint(cache, location, draft->checkpoint, random);
  };
  OSTRAKA_CO_TRY(co_await parts_.run_blocking(lane, put));
  on_stored(*draft, location);
  co_return {};
}

void CheckpointWriter::on_stored(const CheckpointDraft& draft, const tables::Location& location) {
  ++uploads_;
  const Checkpoint& checkpoint = draft.checkpoint;
  const std::optional<SharedReplica> shared = find_shared_replica(parts_, checkpoint.shard);
  const auto led = led_.find(checkpoint.shard);
  if (!shared.has_value() || !shared->replica.leads() || led == led_.end()) {
    return;
  }
  shared->replica.set_stored_checkpoint(checkpoint.index, checkpoint.bounds.epoch);
  led->second.stored = {.epoch = checkpoint.bounds.epoch,
                        .index = checkpoint.index,
                        .term = checkpoint.term,
                        .keyspace = checkpoint.keyspace,
                        .location = location,
                        .has_sources = !checkpoint.store.sources.empty()};
  led->second.changed_at = draft.taken_at;
  if (led->second.waiting.get() == &draft) {
    led->second.waiting.reset();
  }
}

}  // namespace ostraka::cluster
