#include "storage/kv/state/shard_state.h"

#include "base/planted_bug.h"
#include "storage/kv/state/shard_part.h"
#include "storage/kv/state/stored_keys.h"

#include <utility>

namespace ostraka::kv {

ShardState::ShardState(model::ShardId shard_in, port::Engine& engine_in, SessionLimits limits_in,
                       StateMachineOptions options_in)
    : shard(shard_in), engine(engine_in), limits(limits_in), options(std::move(options_in)) {}

base::Status ShardState::load(Sessions* sessions) {
  buffer.reset();
  orphans.reset();
  expiry_min = std::numeric_limits<std::int64_t>::min();
  for (const ShardPart* part : shard_parts(PartOrder::load)) {
    OSTRAKA_TRY(part->load(*this, sessions));
  }
  return {};
}

bool ShardState::is_over(std::int64_t expiry_ms) const {
  if (planted(base::PlantedBug::kv_expiry_by_local_clock) && options.local_clock) {
    return expiry_ms <= options.local_clock().as_milliseconds();
  }
  if (expiry_ms <= meta.applied.log_time.as_milliseconds()) {
    return true;
  }
  saw_expired_key_ = saw_expired_key_ || (read_clock_ != nullptr &&
                                          expiry_ms <= read_clock_->log_time().as_milliseconds());
  return false;
}

ShardState::Observers ShardState::enter_dry_run() {
  is_dry_run_ = true;
  return {.clock = std::exchange(read_clock_, nullptr),
          .is_reading = std::exchange(reading_, false),
          .notes_changes = changes.exchange_on(false),
          .saves_old_versions = buffer.old_versions.exchange_on(false)};
}

void ShardState::leave_dry_run(const Observers& observers) {
  is_dry_run_ = false;
  if (!reading_) {  // otherwise a later read has stopped this dry run, and keeps its own clock
    read_clock_ = observers.clock;
    reading_ = observers.is_reading;
  }
  changes.exchange_on(observers.notes_changes);
  buffer.old_versions.exchange_on(observers.saves_old_versions);
}

void ShardState::save_old_keyspaces() {
  if (buffer.old_versions.is_on()) {
    buffer.old_versions.note_keyspaces(old_keyspaces_prefix(options.keyspace_first),
                                       keyspaces.encode());
  }
}

void ShardState::note_removals() {
  if (!is_dry_run_) {
    removals_.fill(meta.applied.index.next().value() + meta.merge.version_offset);
  }
}

// In the batch, the range deletion follows writes that the engine refused earlier and precedes all
// later writes. In-flight writes still reach the engine, before the batch.
void ShardState::remove_all_keys() {
  for (const auto& [lower, upper] : meta.extent.stored()) {
    buffer.batch->remove_range(port::Family::data, lower, upper);
  }
  if (std::exchange(flush_copied_for, {}) == meta.applied.index.next() && mvcc.is_retained()) {
    orphans.note_rows();  // old versions still refer to the rows
    orphans.request_sweep(meta.applied.index.next());
  } else {
    mvcc.reset_history();
    for (const auto& [lower, upper] : meta.extent.element_ranges()) {
      buffer.batch->remove_range(kElementFamily, lower, upper);
    }
  }
  buffer.old_versions.note_flush();
  buffer.batch->remove_range(port::Family::expiry, shard_begin(shard), shard_end(shard));
  buffer.note_all_keys_removed();
}

void ShardState::set_configuration(std::shared_ptr<const model::Configuration> configuration,
                                   model::LogIndex index, base::ByteView encoded) {
  meta.set_configuration(*buffer.batch, std::move(configuration), index, encoded);
}

void ShardState::set_bounds(model::ShardBounds bounds) {
  meta.set_bounds(*buffer.batch, std::move(bounds));
  changes.note_all();
}

void ShardState::set_merge(const MergeRecord& now) {
  if (now != meta.merge) {
    meta.set_merge(*buffer.batch, now);
    changes.note_all();
  }
}

void ShardState::relinquish_keys() {
  meta.mark_absorbed();
  buffer.clear_caches();
  orphans.reset();  // the other shard now collects those rows
}

void ShardState::emit_pending() {
  buffer.emit();
  locks.emit(*buffer.batch);
  mvcc.emit(*buffer.batch, shard);
  change_log.emit();
  caches.emit();
  removals.emit();
  meta.emit_applied(*buffer.batch);
}

base::Status ShardState::check_usable() {
  return work.is_blocking()
             ? base::fail(base::ErrorCode::busy, "the shard is executing a long command")
             : buffer.check_epoch();
}

base::Status ShardState::write() {
  OSTRAKA_TRY(buffer.check_epoch());
  OSTRAKA_TRY(buffer.wait_for_write());
  if (buffer.stored_index == meta.applied.index && buffer.batch->empty() &&
      buffer.replies.empty()) {
    return {};
  }
  emit_pending();
  return buffer.write(meta.applied.index);
}

void ShardState::begin_write() {
  emit_pending();
  buffer.begin_write(meta.applied.index);
}

void ShardState::release_memory() {
  if (write().has_value()) {  // after an error the writes stay buffered
    buffer.release_memory();
    change_log.drop_written_rows();
  }
}

}  // namespace ostraka::kv
