#include "replication/replica/driver/apply_loop.h"

#include "base/assert.h"
#include "codec/log/entry.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace ostraka::replica {
namespace {

// Retry interval for a busy engine.
constexpr base::Duration kBusyRetry = base::Duration::milliseconds(20);
// Retry interval for a long entry that waits for its write.
constexpr base::Duration kWriteRetry = base::Duration::milliseconds(1);
// Retry interval for an object store that fails.
constexpr base::Duration kStoreRetry = base::Duration::milliseconds(250);
// An entry that keeps missing tables reads further ahead with each attempt.
constexpr std::size_t kReadAheadPerMiss = std::size_t{128} << 10;
// Bounds the memory, because the entry holds all its fetches.
constexpr std::size_t kFetchesWithReadAhead = 64;
// A failed engine has this long to be reopened.
constexpr base::Duration kReopenTimeout = base::Duration::seconds(10);

// Whether applying the entry may call the host, another replica or the consistency checks. Types
// are listed the other way round, so that a new type is safe by default.
bool involves_node(const port::LogEntry& entry) {
  if (entry.meta.kind != protocol::EntryKind::data) {
    return false;
  }
  const base::Result<codec::EntryHeader> header = codec::EntryReader(entry.payload.view()).header();
  return !header.has_value() || (header->type != codec::EntryType::commands &&
                                 header->type != codec::EntryType::register_session &&
                                 header->type != codec::EntryType::advance_time);
}

}  // namespace

ApplyLoop::ApplyLoop(const Environment& environment)
    : env_(environment),
      exclusive_(environment.main_reactor),
      run_later_(environment.executor, [this] { run(); }),
      retry_(environment.executor.make_timer([this] { run(); })),
      give_up_(environment.executor.make_timer([this] {
        if (suspended_by_.has_value() && !disk_full_) {
          fail(*suspended_by_);
        }
      })) {}

void ApplyLoop::advance(model::LogIndex index) {
  if (index > target_) {
    target_ = index;
    run_later_.post();
  }
}

void ApplyLoop::pause() {
  OSTRAKA_ASSERT(!applying_, "the state is not replaced inside an apply");
  paused_ = true;
  is_inside_entry_ = false;
  cancel_batch();
  reading_ = false;
  ++read_epoch_;
}

void ApplyLoop::resume() {
  paused_ = false;
  suspended_ = false;
  suspended_by_.reset();
  give_up_->disarm();
  run_later_.post();
}

void ApplyLoop::set_disk_full(bool full) {
  if (std::exchange(disk_full_, full) && !full && suspended_by_.has_value()) {
    give_up_->arm(env_.executor.now() + kReopenTimeout);
  }
}

void ApplyLoop::hold(bool held) {
  OSTRAKA_ASSERT(!applying_, "apply is not stopped in the middle of a batch");
  has_skipped_ = held_ && !held;
  held_ = held;
  cancel_batch();
  reading_ = false;
  ++read_epoch_;
  run_later_.post();
}

void ApplyLoop::run() {
  if (stopped_ || paused() || suspended_ || reading_ || prefetch_.is_waiting() ||
      exclusive_.is_waiting() || error_.has_value()) {
    return;
  }
  if (!missed_.empty()) {
    fetch_missed_tables();
    return;
  }
  // A rebuilt state skips entries. If no further entry follows, the protocol would still consider
  // them unapplied, and might never campaign.
  if (has_skipped_ && env_.state_machine.applied() <= target_) {
    has_skipped_ = false;
    run_later_.post();
    env_.observer.on_applied(env_.state_machine.applied());
    return;
  }
  const model::LogIndex first = env_.state_machine.applied().next();
  batch_.clear();
  std::size_t bytes = 0;
  for (model::LogIndex index = first;
       index <= target_ && batch_.size() < env_.options.apply_entries_per_turn;
       index = index.next()) {
    const port::LogEntry* entry = env_.cache.find(index);
    if (entry == nullptr) {
      break;
    }
    if (!batch_.empty() && bytes + entry->payload.size() > env_.options.apply_bytes_per_turn) {
      break;
    }
    bytes += entry->payload.size();
    batch_.push_back(*entry);
  }
  if (!batch_.empty()) {
    prefetch_and_apply();
  } else if (first <= target_) {
    read_log(first);
  }
}

// The batch does not grow while it waits, or under load it would never be ready.
void ApplyLoop::prefetch_and_apply() {
  base::Status fetched;
  if (!prefetch_.attempt(
          env_.engine_cache, [&] { fetched = env_.state_machine.prefetch(batch_); },
          [this] { prefetch_and_apply(); })) {
    ++env_.counters.cold_applies;
  } else if (fetched.has_value()) {
    apply_batch();
  } else if (batch_.size() > 1) {
    batch_.resize(1);  // the first entry may not need the store
    prefetch_and_apply();
  } else {
    batch_.clear();
    lacks_table_ = true;
    retry_->arm(env_.executor.now() + kStoreRetry);
  }
}

// The entry is not tried again before its blocks are here, because undoing it drops the caches.
void ApplyLoop::fetch_missed_tables() {
  if (!missed_fetches_.empty() &&
      missed_fetches_.back()->outcome() == port::EngineFetch::Outcome::pending) {
    return;
  }
  ++env_.counters.cold_applies;
  const std::size_t read_ahead = missed_fetches_.size() < kFetchesWithReadAhead
                                     ? missed_fetches_.size() * kReadAheadPerMiss
                                     : 0;
  missed_fetches_.push_back(env_.engine_cache->fetch(missed_, read_ahead, [this] {
    if (missed_fetches_.back()->outcome() == port::EngineFetch::Outcome::fetched) {
      missed_.clear();
      run_later_.post();
    } else {
      missed_fetches_.pop_back();
      lacks_table_ = true;
      retry_->arm(env_.executor.now() + kStoreRetry);
    }
  }));
}

base::Status ApplyLoop::apply_entries() {
  const model::LogIndex before = env_.state_machine.applied();
  const port::EngineCache::TableMissScope scope(&missed_);
  applying_ = true;
  base::Status status = env_.state_machine.apply(batch_, env_.results);
  applying_ = false;
  if (status.has_value()) {
    missed_.clear();  // of the listeners' reads
  }
  if (env_.state_machine.applied() != before) {
    missed_fetches_.clear();
    lacks_table_ = false;
    is_inside_entry_ = false;
  }
  const bool is_busy = !status.has_value() && status.error().code == base::ErrorCode::busy;
  has_more_slices_ =
      is_busy && std::erase_if(missed_, std::mem_fn(&port::EngineMiss::is_pause)) > 0;
  is_inside_entry_ = is_busy && (is_inside_entry_ || has_more_slices_);
  return status;
}

void ApplyLoop::cancel_batch() {
  prefetch_.cancel();
  exclusive_.cancel();
  missed_.clear();
  missed_fetches_.clear();
  lacks_table_ = false;
}

void ApplyLoop::apply_batch() {
  if (is_inside_entry_) {
    batch_.resize(1);  // or the next long entry would begin before the waiting reads have run
  }
  if (env_.main_reactor != nullptr) {
    // Commands stay on this reactor, because a long entry must continue on the thread that began
    // it.
    const bool is_exclusive = involves_node(batch_.front());
    batch_.erase(std::ranges::find(batch_, !is_exclusive, involves_node), batch_.end());
    if (is_exclusive && exclusive_.defer([this] { apply_batch(); })) {
      return;
    }
  }
  const model::LogIndex first = batch_.front().meta.index;
  const model::LogIndex last = batch_.back().meta.index;
  if (const base::Status status = apply_entries(); !status.has_value()) {
    on_refused(status.error());
    // Back-pressure may begin after part of the batch was applied.
    const model::LogIndex applied = env_.state_machine.applied();
    if ((status.error().code == base::ErrorCode::busy ||
         status.error().code == base::ErrorCode::not_in_memory) &&
        applied >= first) {
      env_.counters.entries_applied += applied.next() - first;
      env_.observer.on_applied(applied);
    }
    return;
  }
  OSTRAKA_ASSERT(env_.state_machine.applied() == last, "the whole batch is applied");
  env_.counters.entries_applied += batch_.size();
  batch_.clear();  // releases the payloads
  if (last < target_) {
    run_later_.post();
  }
  env_.observer.on_applied(last);
}

void ApplyLoop::read_log(model::LogIndex first) {
  reading_ = true;
  ++env_.counters.log_reads;
  env_.log.read(env_.shard, first, target_.next(), env_.options.apply_bytes_per_turn,
                [this, epoch = read_epoch_,
                 alive = guard_.token()](base::Result<std::vector<port::LogEntry>> entries) {
                  if (*alive && !stopped_ && epoch == read_epoch_) {
                    on_read(std::move(entries));
                  }
                });
}

void ApplyLoop::on_read(base::Result<std::vector<port::LogEntry>> entries) {
  reading_ = false;
  if (!entries.has_value()) {
    fail(entries.error());
    return;
  }
  const model::LogIndex first = env_.state_machine.applied().next();
  model::LogIndex expected = first;
  for (const port::LogEntry& entry : *entries) {
    if (entry.meta.index != expected) {
      break;
    }
    expected = expected.next();
  }
  const std::size_t usable = expected - first;
  if (usable == 0) {
    fail({base::ErrorCode::corruption, "a committed entry is missing from the log"});
    return;
  }
  batch_ = *std::move(entries);
  batch_.resize(usable);
  prefetch_and_apply();
}

void ApplyLoop::on_refused(base::Error error) {
  batch_.clear();
  if (error.code == base::ErrorCode::not_in_memory || has_more_slices_) {
    run_later_.post();
  } else if (error.code == base::ErrorCode::busy) {
    // The applied part of the batch counts; the rest is retried.
    retry_->arm(env_.executor.now() + (is_inside_entry_ ? kWriteRetry : kBusyRetry));
  } else if (error.code == base::ErrorCode::disk_full || error.code == base::ErrorCode::io_error) {
    // The engine reopens itself once it can write again, and the state is then reloaded. A full
    // disk may last indefinitely; any other lasting error is fatal.
    suspended_ = true;
    if (error.code == base::ErrorCode::io_error) {
      suspended_by_ = error;
      give_up_->arm(env_.executor.now() + kReopenTimeout);
    }
    env_.observer.on_apply_suspended(error);
  } else if (error.code == base::ErrorCode::corruption && env_.observer.on_apply_damaged(error)) {
    suspended_ = true;
  } else {
    fail(std::move(error));
  }
}

void ApplyLoop::fail(base::Error error) {
  error_ = std::move(error);
  batch_.clear();
  env_.observer.on_apply_failed(*error_);
}

}  // namespace ostraka::replica
