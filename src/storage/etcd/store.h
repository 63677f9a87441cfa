// The state machine of an etcd keyspace: keys with revisions, transactions, the change log, leases
// and compaction.
//
// A Store keeps nothing in memory. Each result and each write is a pure function of the rows, the
// command and the log time, and empty rows are an empty store at revision 1. The store validates
// requests as etcd does (empty keys, duplicate keys, the number of operations), except for their
// size in bytes. Limits: limits.h. Format: docs/formats/etcd.md. Threads: that of the rows.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "codec/etcd/command.h"
#include "codec/etcd/error.h"
#include "codec/etcd/header_row.h"
#include "storage/etcd/limits.h"
#include "storage/etcd/rows.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::etcd {

// The revision in the value of the row kHeaderRowKey. Errors: corruption, format_unknown.
[[nodiscard]] base::Result<std::int64_t> revision_in_header_row(base::ByteView value);

// Whether the row is a part of the history. Every write adds such rows, and few are read again.
[[nodiscard]] bool is_history_row(base::ByteView key);

// A Reply that owns its body.
struct Outcome {
  Error error = Error::none;
  std::string body = {};

  [[nodiscard]] Reply reply() const { return {.error = error, .body = body}; }
};

// Errors of all methods: io_error, corruption, format_unknown. No row has changed after an error.
class Store {
 public:
  explicit Store(Rows& rows, const Limits& limits = {}) : rows_(rows), limits_(limits) {}

  // A refused command is an Outcome with an error. It writes nothing, and neither does a read.
  [[nodiscard]] base::Result<Outcome> execute(const Command& command, base::WallTime log_time);

  // The log time from which the leader should propose a `tick`; it may have passed. None if only
  // another command can create work.
  [[nodiscard]] base::Result<std::optional<base::WallTime>> next_tick();

  // For an unsafe recovery or a promotion, which may have lost revisions and renewals. A tick is
  // then due, and reads get Error::no_leader until a write command succeeds. That command first
  // raises the revision and the generation, compacts all history and, with Limits::is_extended,
  // restarts every lease. The survivor's own log time would not do: it may precede a restore or an
  // earlier recovery that the survivor has missed.
  [[nodiscard]] base::Status note_recovery();

 private:
  Rows& rows_;
  Limits limits_;
};

}  // namespace ostraka::etcd
