// The local store: this node's records of all leaderless keyspaces, both owned records and hints.
//
// A change is visible at once, and is durable when its ticket is. It stays in the cache until the
// engine has it. Merkle trees and scans reflect only the engine. In memory-only mode
// (port/cold_read.h), a call that needs a record from the disk fails with not_in_memory and has no
// effect. Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "port/task/callback_guard.h"
#include "routing/leaderless/environment.h"
#include "routing/leaderless/record.h"
#include "routing/leaderless/storage/journal.h"
#include "routing/leaderless/storage/record_cache.h"
#include "routing/leaderless/storage/rows.h"
#include "routing/leaderless/storage/stored_state.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::leaderless {

class LocalStore {
 public:
  struct Signals {
    std::function<void()> added;    // call seal() at the end of the turn
    std::function<void()> durable;  // more changes are durable
    std::function<void()> lost;     // local writes may be lost; can fire within any call
  };

  LocalStore(const Environment& environment, const Options& options, Signals signals);

  // Blocks; for start-up. An unreadable engine is no error here; ready() reports it until it
  // recovers.
  [[nodiscard]] base::Status open();
  [[nodiscard]] base::Status ready();
  // Fails if records may not grow now. Errors: busy, disk_full.
  [[nodiscard]] base::Status has_room() const;

  // Never null. Valid until the next call on the store.
  [[nodiscard]] base::Result<const CachedRecord*> find(model::KeyspaceId keyspace,
                                                       base::ByteView key);
  // Brings the records into the cache. It continues after a miss, so that the engine fetches all
  // missing records at once. `Keyed` has a member `key`.
  template <typename Keyed>
  [[nodiscard]] base::Status load_all(model::KeyspaceId keyspace, const std::vector<Keyed>& all) {
    base::Status status;
    for (const Keyed& each : all) {
      if (base::Result<CachedRecord*> kept = fetch(keyspace, each.key); !kept.has_value()) {
        status = std::unexpected(std::move(kept).error());
        if (status.error().code != base::ErrorCode::not_in_memory) {
          break;
        }
      }
    }
    return status;
  }
  void expect(std::span<const Message> messages) { cache_.expect(messages); }
  // Replaces the record. Empty `bytes` delete it.
  [[nodiscard]] base::Result<Ticket> put(model::KeyspaceId keyspace, base::ByteView key,
                                         std::string bytes);
  // Merges into the stored record. Errors include those of has_room().
  [[nodiscard]] base::Result<Ticket> merge_in(model::KeyspaceId keyspace, model::ConflictRule rule,
                                              base::ByteView key, base::ByteView bytes);
  Ticket define(model::KeyspaceId keyspace, base::ByteView definition);
  void drop(model::KeyspaceId keyspace);

  // Writes all durable changes to the engine. Call before using stored() or iter().
  [[nodiscard]] base::Status write_out();
  [[nodiscard]] const StoredState& stored() const { return stored_; }
  [[nodiscard]] RowIterator iter(model::KeyspaceId keyspace, RowKind kind) {
    return {environment_.engine, keyspace, kind};
  }

  [[nodiscard]] Ticket last() const { return journal_.last(); }
  [[nodiscard]] Ticket durable() const;
  [[nodiscard]] std::uint64_t overwritten() const { return overwritten_; }
  // No journal entry waits for a checkpoint, and the cache has released all its memory.
  [[nodiscard]] bool is_idle() const;
  void seal() { journal_.seal(); }
  // Call several times a second.
  void tick();

 private:
  [[nodiscard]] base::Result<CachedRecord*> fetch(model::KeyspaceId keyspace, base::ByteView key);
  Ticket replace(CachedRecord& kept, model::KeyspaceId keyspace, base::ByteView key,
                 std::string bytes);
  Ticket add(const Change& change);
  void on_durable();
  void checkpoint();

  Environment environment_;
  const Options& options_;
  Signals signals_;
  Journal journal_;
  StoredState stored_;
  RecordCache cache_;
  std::size_t unwritten_bytes_ = 0;  // added since the engine last had all durable changes
  std::uint64_t overwritten_ = 0;
  base::Instant checkpoint_at_;  // the time from which the checkpoint age counts
  bool is_checkpointing_ = false;
  bool is_stalled_ = false;  // the engine was stalled at the last tick
  port::CallbackGuard guard_;
};

}  // namespace ostraka::leaderless
