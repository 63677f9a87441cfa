// Reads ahead of apply and of a read, so that one memory-only run (port/cold_read.h) records all
// that they will miss. Apply cannot be abandoned midway, and a read stops at its first miss.
//
// The keys of an operation are looked up directly. Its other reads, such as the rows of a large
// collection, are found by a dry run. A read that is not foreseen is still correct; it blocks.
// The scan of a long list also runs here, where it can pause (types/list/segment_cursor.h).
// Design: docs/design/0040.
//
// Invariant: no effect except on caches. Replicas prefetch at different times, or not at all.
// Errors are ignored, because the real read meets them again. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "codec/log/entry.h"
#include "port/log_store.h"
#include "storage/kv/apply/operations.h"
#include "storage/kv/apply/overlay.h"
#include "storage/kv/apply/sessions.h"
#include "storage/kv/state/live_keys.h"
#include "storage/kv/state/shard_state.h"

#include <cstdint>
#include <optional>
#include <span>
#include <string>

namespace ostraka::kv {

class Prefetcher {
 public:
  Prefetcher(ShardState& state, Operations& operations, Sessions& sessions)
      : state_(state), operations_(operations), sessions_(sessions), keys_(state) {}

  // As StateMachine::prefetch().
  void read_for(std::span<const port::LogEntry> entries);
  // The same for one command that is not in the log yet.
  void read_for_proposal(base::ByteView command);
  // After a read command has missed: looks up all the keys and members that it names.
  void read_named(base::ByteView command);
  // Does nothing unless the command runs a script.
  void read_declared_keys(base::ByteView command);
  // Whether even a plain SET read its key in the last batch or proposal.
  [[nodiscard]] bool reads_old_values() const { return reads_old_values_; }

 private:
  using Operation = codec::Operation;
  enum class Record : std::uint8_t { complete, has_rows, unread };

  // Returns false if nothing needs to be read.
  [[nodiscard]] bool begin_batch();
  void read_for(const port::LogEntry& entry);
  // Reads the commands of a script's effects and of a write intent too.
  void read_for_command(base::ByteView command);
  void read_for_plain_command(base::ByteView command);
  void read_for(const Operation& operation);
  [[nodiscard]] bool reads_nothing(const Operation& operation) const;
  // The worst outcome among the operation's keys.
  [[nodiscard]] Record read_keys(const Operation& operation);
  void read_member_cells(const Operation& operation);
  void read_members(const Operation& operation);
  [[nodiscard]] bool is_dry_run_due();
  [[nodiscard]] bool scans_long_list(const Operation& operation);
  // Returns false if the operation did not reach its end.
  bool dry_run(const Operation& operation);

  ShardState& state_;
  Operations& operations_;
  Sessions& sessions_;
  LiveKeys keys_;
  bool reads_old_values_ = false;     // even a blind write reads its key
  std::optional<Overlay> overlay_;    // only within read_for()
  std::uint64_t disk_accesses_ = 0;   // of the engine, at the last read_for()
  std::size_t dropped_bytes_ = 0;     // the results of the batch's dry runs
  std::uint64_t warm_dry_runs_ = 0;   // that were due since the engine last needed the disk
  bool is_sampling_ = false;          // for a whole batch, however many dry runs it needs
  bool may_miss_ = false;             // otherwise only long lists are read
  bool has_unfinished_list_ = false;  // the batch needs another run anyway
  std::string scratch_;
};

}  // namespace ostraka::kv
