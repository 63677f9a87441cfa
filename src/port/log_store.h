// The write-ahead log interface: one durable replication log for each shard of a node.
//
// An entry replaces any earlier entry at its index: slot-based engines overwrite entries, and
// log-based engines truncate first. The appends of a shard become durable in order. A failed sync
// is never reported to the caller; the process exits.
//
// Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "protocol/core/effects.h"
#include "protocol/core/message.h"
#include "protocol/core/protocol.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::port {

struct LogEntry {
  protocol::EntryMeta meta;
  base::Buffer payload;
};

// One atomic write: truncation, then entries, then hard state. All of it survives a crash, or none.
struct LogWrite {
  std::optional<model::LogIndex> truncate_from;
  std::vector<LogEntry> entries;
  std::optional<protocol::HardState> hard_state;
  // No commit is expected to wait for this write, so it may be delayed briefly to share a sync.
  bool can_wait = false;
};

// A shard's log as found on disk.
struct RecoveredLog {
  protocol::HardState hard_state;
  // Entries at or before this index were dropped by compaction or by a snapshot.
  model::LogIndex start;
  model::Term start_term;         // the term of the entry at `start`
  std::vector<LogEntry> entries;  // ascending; without gaps for log-based engines
};

// Notified when a LogWrite is durable. It is an interface, so that an append allocates no callback.
// The caller keeps it alive.
class DurableListener {
 public:
  DurableListener() = default;
  DurableListener(const DurableListener&) = delete;
  DurableListener& operator=(const DurableListener&) = delete;
  virtual ~DurableListener() = default;
  // Every append of this shard with a cookie <= `cookie` is durable. Cookies increase with each
  // append.
  virtual void on_durable(std::uint64_t cookie) = 0;
  // `full` is true when the disk is full. Pending writes stay queued, and complete once space is
  // available again, which is reported with `full` false.
  virtual void on_space(bool full) = 0;
};

struct LogStoreStats {
  std::uint64_t syncs = 0;
  std::uint64_t bytes_written = 0;
  std::uint64_t segments = 0;
  std::uint64_t live_bytes = 0;    // bytes of segments on disk
  std::uint64_t queued_bytes = 0;  // appended, not durable
};

class LogStore {
 public:
  using OnRead = std::move_only_function<void(base::Result<std::vector<LogEntry>>)>;

  LogStore() = default;
  LogStore(const LogStore&) = delete;
  LogStore& operator=(const LogStore&) = delete;
  virtual ~LogStore() = default;

  // Moves out the log that was recovered for this shard at startup; call it once. An unknown shard
  // has an empty log.
  [[nodiscard]] virtual base::Result<RecoveredLog> take_recovered(model::ShardId shard) = 0;
  // Shards that have anything on disk.
  [[nodiscard]] virtual std::vector<model::ShardId> shards() const = 0;

  // Registers the shard's listener. Call it before the first append.
  virtual void attach(model::ShardId shard, DurableListener& listener) = 0;
  // Stops the notifications, so that the listener may be destroyed.
  virtual void remove_listener(model::ShardId shard) = 0;
  // Queues one atomic write. `cookie` increases per shard. Group commit: everything queued during a
  // sync shares the next write and sync.
  virtual void append(model::ShardId shard, std::uint64_t cookie, LogWrite write) = 0;
  // Reads entries [first, end) from disk, up to `max_bytes` of payload but at least one entry.
  // Never calls back synchronously.
  virtual void read(model::ShardId shard, model::LogIndex first, model::LogIndex end,
                    std::size_t max_bytes, OnRead on_read) = 0;
  // Entries up to `index` are no longer needed (the checkpoint has them). Space is reclaimed in the
  // background.
  virtual void compact(model::ShardId shard, model::LogIndex index, model::Term term) = 0;
  // Durably replaces the whole log with an empty log that starts after `index`, and with the hard
  // state (snapshot installation). Counts as an append with this cookie.
  virtual void reset(model::ShardId shard, std::uint64_t cookie, model::LogIndex index,
                     model::Term term, const protocol::HardState& hard_state) = 0;
  // Durably drops the entries up to `index` and keeps the later ones. A slot-based engine installs
  // a snapshot this way, because an acceptor must never forget what it accepted. Counts as an
  // append with this cookie.
  virtual void start_after(model::ShardId shard, std::uint64_t cookie, model::LogIndex index,
                           model::Term term) = 0;
  // The bytes of log that the shard's uncompacted entries keep from being reclaimed.
  [[nodiscard]] virtual std::uint64_t pinned_bytes(model::ShardId shard) const = 0;
  [[nodiscard]] virtual LogStoreStats stats() const = 0;
};

}  // namespace ostraka::port
