// Exactly-once: which commands of a session have been applied, and what they were told.
//
// A session's numbers stand in its newest record, so that an entry costs one put and no get; the
// heads are kept in memory. Replies are records of the family `session`, one per entry, forgotten
// (logically at once, physically by ranges of records) when they are acknowledged or too many.
// All of it is replicated state: in checkpoints, snapshots and the state hash.
//
// Reference: Ongaro, "Consensus: Bridging Theory and Practice" (2014), section 6.3.
// Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "kv/state/shard_state.h"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::kv {

// Of a session record, before its replies: version, active_ms, floor, number of replies.
inline constexpr std::size_t kSessionHeaderBytes = 1 + 8 + 8 + 4;

struct SessionHead {
  std::uint64_t last = 0;      // serial of the last command applied
  std::uint64_t floor = 0;     // replies up to here are forgotten
  std::int64_t active_ms = 0;  // log time of the session's last entry
  // First serials of the reply records, rising. The last one stays: it holds the numbers above.
  // One whose replies are all forgotten may never have reached the engine (unwritten_replies.h).
  std::deque<std::uint64_t> records;
};

class Sessions {
 public:
  explicit Sessions(ShardState& state) : state_(state) {}

  [[nodiscard]] base::Status load();

  // Null when the session is not registered or has expired.
  [[nodiscard]] SessionHead* find(model::SessionId id, std::uint64_t first_serial);
  // The session exists from here on; one that exists counts as active. Beyond sessions_max the one
  // that was idle longest ends.
  void add(model::SessionId id);
  // Ends the sessions that have been idle for too long at the applied log time.
  void expire();

  // Of the last command that has been applied; none: there will be no such session when an entry
  // with this log time is applied.
  [[nodiscard]] std::optional<model::Serial> last_serial(model::SessionId id,
                                                         base::WallTime log_time) const;

  // Whether expire() would end a session at this log time.
  [[nodiscard]] bool has_expired(std::int64_t log_time_ms) const;
  // The log time at which the first of them ends, unless it is used; the greatest without any.
  [[nodiscard]] std::int64_t first_expiry() const;

  // Opens a reply record at the end of `arena`; close_record() completes it and puts it, or puts a
  // head record when nothing was added.
  void open_record(std::string& arena);
  // One reply; an empty one stands for a command that could not be decoded.
  void add_reply(std::string& arena, base::ByteView reply);
  void close_record(model::SessionId id, SessionHead& head, std::uint64_t acknowledged,
                    std::string& arena);

  // Whether the stored reply of an applied command is still known; fills `reply`. Requires that
  // what was put has been written. Errors: io_error, corruption.
  [[nodiscard]] base::Result<bool> stored_reply(model::SessionId id, const SessionHead& head,
                                                std::uint64_t serial, std::string& reply);
  // Every reply that is known, in order of serials. Requires and errors as above.
  [[nodiscard]] base::Status visit_replies(model::SessionId id, const SessionHead& head,
                                           const std::function<void(base::ByteView)>& visit);
  [[nodiscard]] const std::map<model::SessionId, SessionHead>& all() const { return heads_; }

 private:
  [[nodiscard]] base::Status load_record(base::ByteView key, base::ByteView value);
  void end(std::map<model::SessionId, SessionHead>::iterator session);
  // A reply record by its first serial.
  [[nodiscard]] base::Status get(model::SessionId id, std::uint64_t first, std::string& record);
  void forget(model::SessionId id, SessionHead& head);

  ShardState& state_;
  std::map<model::SessionId, SessionHead> heads_;
  std::int64_t next_expiry_ms_ = 0;  // no session expires before
  std::size_t record_offset_ = 0;
  std::uint32_t record_replies_ = 0;
  std::string key_;
  std::string upper_;
};

}  // namespace ostraka::kv
