#include "storage/kv/state/write_buffer.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "storage/kv/state/lifetime.h"
#include "storage/kv/state/stored_keys.h"
#include "storage/versioned/record.h"

#include <algorithm>
#include <utility>

namespace ostraka::kv {
namespace {

// The row cache gets a fifth of the cache size. By default that holds the ranks of ten million
// members.
constexpr std::size_t kCachePartOfRows = 5;
// The minimum batch size, regardless of the number of shards. In a smaller write, overhead
// dominates.
constexpr std::size_t kWaitingBytesMin = std::size_t{8} << 10;

}  // namespace

WriteBuffer::WriteBuffer(model::ShardId shard, port::Engine& engine,
                         const StateMachineOptions& options)
    : batch(engine.new_batch()),
      elements(engine, old_versions, options.cache_bytes / kCachePartOfRows, options.cache_budget),
      replies(shard),
      cache(options.cache_bytes, options.cache_budget),
      shard_(shard),
      engine_(engine),
      options_(options),
      in_flight_batch_(engine.new_batch()) {}

void WriteBuffer::reset() {
  writing_.reset();
  leaving.clear();
  pending.clear();
  elements.clear();
  replies.clear();
  cache.clear();
  epoch_ = engine_.epoch();
  batch = engine_.new_batch();  // the old batches may belong to an earlier engine epoch
  in_flight_batch_ = engine_.new_batch();
  set_clears_engine(false, false);
}

base::Status WriteBuffer::check_epoch() const {
  if (engine_.epoch() != epoch_) [[unlikely]] {
    return base::fail(base::ErrorCode::io_error, "the engine was opened anew");
  }
  return {};
}

bool WriteBuffer::is_write_due() {
  const std::size_t bytes = waiting_bytes();
  waiting_share_.hold(bytes);
  return bytes > options_.write_behind_bytes ||
         (bytes > kWaitingBytesMin && bytes > waiting_share_.allowance());
}

void WriteBuffer::set_clears_engine(bool batch_clears, bool in_flight_clears) {
  batch_clears_engine_ = batch_clears;
  in_flight_clears_engine_ = in_flight_clears;
  elements.set_engine_cleared(is_engine_cleared());
}

void WriteBuffer::note_all_keys_removed() {
  pending.clear();
  leaving.clear();
  elements.clear();
  cache.clear();
  set_clears_engine(!planted(base::PlantedBug::kv_flush_seen_late), in_flight_clears_engine_);
}

base::Status WriteBuffer::write(model::LogIndex applied) {
  OSTRAKA_TRY(engine_.write(*batch));
  batch->clear();
  pending.clear();
  elements.clear_pending();
  waiting_share_.hold(0);
  set_clears_engine(false, in_flight_clears_engine_);
  stored_index = applied;
  return {};
}

void WriteBuffer::begin_write(model::LogIndex applied) {
  OSTRAKA_ASSERT(in_flight_batch_->empty(), "one write at a time");
  std::swap(pending, leaving);
  elements.leave();
  waiting_share_.hold(0);
  std::swap(batch, in_flight_batch_);
  set_clears_engine(false, batch_clears_engine_);
  in_flight_index_ = applied;
  writing_ = engine_.begin_write(*in_flight_batch_);
}

base::Status WriteBuffer::wait_for_write() {
  if (in_flight_batch_->empty()) {
    return {};
  }
  OSTRAKA_TRY(check_epoch());
  // Retries a batch that the engine refused earlier.
  const base::Status written =
      writing_ != nullptr ? writing_->finish() : engine_.write(*in_flight_batch_);
  writing_.reset();
  OSTRAKA_TRY(written);
  in_flight_batch_->clear();
  leaving.clear();
  elements.finish_write();
  set_clears_engine(batch_clears_engine_, false);
  stored_index = in_flight_index_;
  return {};
}

void WriteBuffer::release_memory() {
  pending = {};
  leaving = {};
  replies.clear();
  clear_caches();
  batch = engine_.new_batch();
  in_flight_batch_ = engine_.new_batch();
  order_ = {};
  index_changes_ = {};
}

// In key order, each memtable insert starts near the previous one.
void WriteBuffer::emit() {
  order_.clear();
  for (std::size_t i = 0; i < pending.size(); ++i) {
    if (pending[i].dirty && !pending[i].emitted) {
      order_.push_back(&pending[i]);
    }
  }
  std::ranges::sort(order_, {}, [](const Slot* slot) { return base::ByteView(slot->key); });
  cache.begin_writes(order_.size());
  constexpr std::size_t kAhead = 8;
  for (std::size_t i = 0; i < order_.size(); ++i) {
    if (i + kAhead < order_.size()) {
      cache.expect(order_[i + kAhead]->hash);
    }
    emit(*order_[i]);
  }
  emit_index_changes();
  elements.emit(*batch);
  replies.emit(*batch);
}

// A blind write does not know the old expiry, so it leaves a stale index entry.
void WriteBuffer::emit(Slot& slot) {
  const std::int64_t due = slot.present ? lifetime_of(slot).due_ms : 0;
  if (slot.present) {
    record_.clear();
    versioned::append_record(record_,
                             {.type = slot.type,
                              .tombstone = false,
                              .version = {.high = slot.version, .low = 0},
                              .expiry_ms = slot.expiry_ms},
                             slot.value);
    batch->put(port::Family::data, slot.key, record_);
    if (slot.is_cold) {
      cache.remove(slot.hash);
    } else if (!planted(base::PlantedBug::kv_cache_keeps_old)) {
      cache.written(slot.key, slot.hash,
                    {.value = slot.value,
                     .expiry_ms = slot.expiry_ms,
                     .version = slot.version,
                     .type = slot.type});
    }
  } else {
    cache.remove(slot.hash);
    if (!slot.stored_known || slot.stored_present) {
      batch->remove(port::Family::data, slot.key);
    }
  }
  const std::int64_t stored = slot.stored_known ? slot.stored_due_ms : 0;
  slot.emitted = true;
  slot.stored_known = true;
  slot.stored_present = slot.present;
  slot.stored_due_ms = due;
  if (stored == due) {
    return;
  }
  const auto position = static_cast<std::uint32_t>(index_changes_.size());
  if (stored != 0) {
    index_changes_.push_back(
        {.due_ms = stored, .slot = &slot, .is_removal = true, .position = position});
  }
  if (due != 0) {
    index_changes_.push_back(
        {.due_ms = due, .slot = &slot, .is_removal = false, .position = position});
    first_indexed_ = std::min(first_indexed_, due);
  }
}

// Sorts by index order. In key order, each change would need its own memtable search, which is a
// fifth of the cost of a command that renews a TTL.
void WriteBuffer::emit_index_changes() {
  // Not stable_sort: with libstdc++ 12 it calls a deprecated function, which Clang 19 reports.
  std::ranges::sort(index_changes_, {}, [](const IndexChange& change) {
    return std::pair(change.due_ms, change.position);
  });
  for (const IndexChange& change : index_changes_) {
    expiry_key(index_key_, shard_, change.due_ms, change.slot->key);
    if (change.is_removal) {
      batch->remove(port::Family::expiry, index_key_);
    } else {
      batch->put(port::Family::expiry, index_key_, {});
    }
  }
  index_changes_.clear();
}

// While writes are in flight, the bound is returned again, because the caller cannot yet find them
// in the engine.
std::int64_t WriteBuffer::take_first_indexed() {
  const bool has_arrived = batch->empty() && in_flight_batch_->empty();
  return has_arrived ? std::exchange(first_indexed_, std::numeric_limits<std::int64_t>::max())
                     : first_indexed_;
}

}  // namespace ostraka::kv
