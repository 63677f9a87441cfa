#include "routing/leaderless/storage/local_store.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "routing/leaderless/requests/key_commands.h"

#include <utility>

namespace ostraka::leaderless {
namespace {

// The reactor writes these batches itself. Larger batches cost less per key but delay clients more.
constexpr std::size_t kWriteOutBytes = 128U << 10;
// Writes are refused above these limits: unsynced log bytes, and bytes awaiting a checkpoint.
constexpr std::size_t kUnsyncedBytesMax = 64U << 20;
constexpr std::size_t kJournalBytesMax = 256U << 20;
// The pause between checkpoints while disk space is short, or after a failed checkpoint.
constexpr base::Duration kCheckpointPause = base::Duration::seconds(1);

}  // namespace

LocalStore::LocalStore(const Environment& environment, const Options& options, Signals signals)
    : environment_(environment),
      options_(options),
      signals_(std::move(signals)),
      journal_(environment.log, [this] { on_durable(); }),
      stored_(environment.engine, journal_),
      cache_(options.cache_bytes, environment.host.record_budget()),
      checkpoint_at_(environment.executor.now()) {}

base::Status LocalStore::open() {
  OSTRAKA_TRY(journal_.open());
  static_cast<void>(ready());  // every user checks ready() again
  return {};
}

base::Status LocalStore::ready() {
  if (stored_.is_loaded()) [[likely]] {
    return {};
  }
  OSTRAKA_ASSIGN(const bool is_whole, stored_.load());
  if (!is_whole) {
    cache_.clear(stored_.written());
    signals_.lost();
  }
  return {};
}

base::Status LocalStore::has_room() const {
  if (journal_.is_full() || !environment_.host.has_room()) {
    return base::fail(base::ErrorCode::disk_full);
  }
  if (is_stalled_ || journal_.bytes() > kJournalBytesMax ||
      environment_.log.stats().queued_bytes > kUnsyncedBytesMax) {
    return base::fail(base::ErrorCode::busy, "the disk does not keep up");
  }
  return {};
}

Ticket LocalStore::durable() const {
  return planted(base::PlantedBug::leaderless_ack_before_durable) ? journal_.last()
                                                                  : journal_.durable();
}

base::Result<CachedRecord*> LocalStore::fetch(model::KeyspaceId keyspace, base::ByteView key) {
  OSTRAKA_TRY(ready());
  if (CachedRecord* const found = cache_.find(keyspace, key)) {
    return found;
  }
  CachedRecord fresh;
  OSTRAKA_TRY(environment_.engine.get(port::Family::data, record_row(keyspace, key), fresh.bytes));
  fresh.hash = hash_of(key, fresh.bytes);
  return &cache_.add(keyspace, key, std::move(fresh), stored_.written());
}

base::Result<const CachedRecord*> LocalStore::find(model::KeyspaceId keyspace, base::ByteView key) {
  OSTRAKA_ASSIGN(const CachedRecord* const kept, fetch(keyspace, key));
  return kept;
}

base::Result<Ticket> LocalStore::put(model::KeyspaceId keyspace, base::ByteView key,
                                     std::string bytes) {
  OSTRAKA_ASSIGN(CachedRecord* const kept, fetch(keyspace, key));
  return replace(*kept, keyspace, key, std::move(bytes));
}

base::Result<Ticket> LocalStore::merge_in(model::KeyspaceId keyspace, model::ConflictRule rule,
                                          base::ByteView key, base::ByteView bytes) {
  OSTRAKA_ASSIGN(CachedRecord* const kept, fetch(keyspace, key));
  if (kept->bytes == bytes) {
    return kept->ticket;
  }
  OSTRAKA_TRY(has_room());
  OSTRAKA_ASSIGN(Record record, decode_record(kept->bytes));
  OSTRAKA_ASSIGN(Record other, decode_record(bytes));
  overwritten_ +=
      merge_at(record, std::move(other), rule, environment_.host.wall().as_milliseconds());
  if (planted(base::PlantedBug::leaderless_prunes_in_repair) && record.seen.latest.size() > 2) {
    record.seen.raise_floor(record.highest_timestamp() - 1);
  }
  return replace(*kept, keyspace, key, encode(record));
}

Ticket LocalStore::replace(CachedRecord& kept, model::KeyspaceId keyspace, base::ByteView key,
                           std::string bytes) {
  if (kept.bytes == bytes) {
    return kept.ticket;
  }
  const std::uint64_t hash = hash_of(key, bytes);
  const Ticket ticket = add({.keyspace = keyspace,
                             .key = key,
                             .value = bytes,
                             .flips = kept.hash ^ hash,
                             .due_before = due_of(kept.bytes)});
  OSTRAKA_ASSERT(ticket > journal_.durable(), "a change is not durable before it is in the log");
  cache_.replace(kept, {.bytes = std::move(bytes), .hash = hash, .ticket = ticket});
  return ticket;
}

Ticket LocalStore::define(model::KeyspaceId keyspace, base::ByteView definition) {
  return add({.kind = Change::Kind::definition, .keyspace = keyspace, .value = definition});
}

// The keyspace's cached records are never requested again, and are evicted over time.
void LocalStore::drop(model::KeyspaceId keyspace) {
  add({.kind = Change::Kind::drop, .keyspace = keyspace});
}

Ticket LocalStore::add(const Change& change) {
  unwritten_bytes_ += change.key.size() + change.value.size();
  signals_.added();
  return journal_.add(change);
}

base::Status LocalStore::write_out() {
  OSTRAKA_TRY(ready());
  unwritten_bytes_ = 0;
  return stored_.write_out();
}

void LocalStore::on_durable() {
  signals_.durable();
  if (unwritten_bytes_ >= kWriteOutBytes) {
    static_cast<void>(write_out());  // the journal keeps the changes, and tick() retries
  }
}

bool LocalStore::is_idle() const {
  return journal_.entries().empty() && journal_.last() == journal_.durable() && cache_.bytes() == 0;
}

void LocalStore::tick() {
  const bool is_written = write_out().has_value();
  is_stalled_ = !is_written || environment_.engine.stats().write_stalled;
  cache_.give_back(stored_.written(), !stored_.definitions().empty());
  const base::Duration age = environment_.executor.now() - checkpoint_at_;
  const bool is_pressed = journal_.is_full() || !environment_.host.has_room();
  const bool is_due = journal_.bytes() >= options_.checkpoint_bytes ||
                      age >= (is_pressed ? kCheckpointPause : options_.checkpoint_age);
  if (is_written && is_due && !is_checkpointing_ && age >= base::Duration() &&
      !journal_.entries().empty() && !environment_.host.is_damaged()) {
    checkpoint();
  }
}

void LocalStore::checkpoint() {
  const base::Result<Ticket> covered = stored_.write_checkpoint();
  checkpoint_at_ = environment_.executor.now() + kCheckpointPause;  // applies unless it succeeds
  if (!covered.has_value()) {
    return;
  }
  is_checkpointing_ = true;
  environment_.host.checkpoint(guard_.wrap(
      [this, up_to = *covered, epoch = environment_.engine.epoch()](const base::Status& flushed) {
        is_checkpointing_ = false;
        if (flushed.has_value() && epoch == environment_.engine.epoch() &&
            !environment_.host.is_damaged()) {
          journal_.drop_up_to(up_to);
          checkpoint_at_ = environment_.executor.now();
        }
      }));
}

}  // namespace ostraka::leaderless
