// This node's records of all leaderless keyspaces: its own, and those that it keeps for others.
//
// A change shows at once, and is durable when its ticket is. Until the engine has it, it stays in
// the cache. Trees and walks show what the engine has. Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "leaderless/environment.h"
#include "leaderless/record.h"
#include "leaderless/storage/journal.h"
#include "leaderless/storage/record_cache.h"
#include "leaderless/storage/rows.h"
#include "leaderless/storage/stored_state.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>

namespace ostraka::leaderless {

class LocalStore {
 public:
  struct Signals {
    std::function<void()> added;    // seal() is due at the end of the turn
    std::function<void()> durable;  // more is
    std::function<void()> lost;     // what this node has written may be gone; from within any call
  };

  LocalStore(const Environment& environment, const Options& options, Signals signals);

  // Blocks (start-up). An engine that cannot be read is no error: ready() says so until it can.
  [[nodiscard]] base::Status open();
  [[nodiscard]] base::Status ready();
  // Why records may not grow now. Errors: busy, disk_full.
  [[nodiscard]] base::Status has_room() const;

  // Never null; valid until the next call of the shelf.
  [[nodiscard]] base::Result<const CachedRecord*> find(model::KeyspaceId keyspace,
                                                       base::ByteView key);
  void expect(std::span<const Message> messages) { cache_.expect(messages); }
  // In place of what is there; empty: the record goes.
  [[nodiscard]] base::Result<Ticket> put(model::KeyspaceId keyspace, base::ByteView key,
                                         std::string bytes);
  // With what is there. Errors: also those of has_room().
  [[nodiscard]] base::Result<Ticket> merge_in(model::KeyspaceId keyspace, model::ConflictRule rule,
                                              base::ByteView key, base::ByteView bytes);
  Ticket define(model::KeyspaceId keyspace, base::ByteView definition);
  void drop(model::KeyspaceId keyspace);

  // The engine gets all that is durable. Before stored() and walk() are used.
  [[nodiscard]] base::Status write_out();
  [[nodiscard]] const StoredState& stored() const { return stored_; }
  [[nodiscard]] RowIterator iter(model::KeyspaceId keyspace, RowKind kind) {
    return {environment_.engine, keyspace, kind};
  }

  [[nodiscard]] Ticket last() const { return journal_.last(); }
  [[nodiscard]] Ticket durable() const;
  [[nodiscard]] std::uint64_t overwritten() const { return overwritten_; }
  // The journal has nothing that waits for a checkpoint, and the cache has given all back.
  [[nodiscard]] bool is_idle() const;
  void seal() { journal_.seal(); }
  // Several times a second.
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
  std::size_t unwritten_bytes_ = 0;  // added since the engine had everything that was durable
  std::uint64_t overwritten_ = 0;
  base::Instant checkpoint_at_;  // the last one began
  bool is_checkpointing_ = false;
  bool is_stalled_ = false;  // the engine is, as of the last look
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::leaderless
