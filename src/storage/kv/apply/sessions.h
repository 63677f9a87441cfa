// Exactly-once execution: records which commands of each session were applied, and their replies.
//
// Replies are stored in the family `session`, one record per entry. The newest record also holds
// the session's head, which is cached in memory, so an entry costs one put and no get. Replies are
// dropped when they are acknowledged or exceed the limit: logically at once, physically by range
// deletions. All of this is replicated state, covered by checkpoints, snapshots and the state hash.
//
// Reference: Ongaro, "Consensus: Bridging Theory and Practice" (2014), section 6.3. Threads: the
// shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "storage/kv/state/shard_state.h"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::kv {

// The header of a session record: version, active_ms, floor, number of replies.
inline constexpr std::size_t kSessionHeaderBytes = 1 + 8 + 8 + 4;

struct SessionHead {
  std::uint64_t last = 0;      // serial of the last command applied
  std::uint64_t floor = 0;     // replies up to here are forgotten
  std::int64_t active_ms = 0;  // log time of the session's last entry
  // The first serial of each reply record, ascending. The last record is never deleted, because it
  // holds the fields above. A record whose replies are all forgotten may never have reached the
  // engine (unwritten_replies.h).
  std::deque<std::uint64_t> records;
};

class Sessions {
 public:
  explicit Sessions(ShardState& state) : state_(state) {}

  [[nodiscard]] base::Status load();

  // Null when the session is not registered or has expired.
  [[nodiscard]] SessionHead* find(model::SessionId id, std::uint64_t first_serial);
  // Registers the session, or marks an existing session as active. Above sessions_max, the least
  // recently used session ends.
  void add(model::SessionId id);
  // Ends the sessions that have been idle for too long at the applied log time.
  void expire();

  // The serial of the last applied command. None if the session is unknown or will have expired at
  // this log time.
  [[nodiscard]] std::optional<model::Serial> last_serial(model::SessionId id,
                                                         base::WallTime log_time) const;

  // Whether expire() would end a session at this log time.
  [[nodiscard]] bool has_expired(std::int64_t log_time_ms) const;
  // The log time at which the first session expires unless it is used; the maximum if there is
  // none.
  [[nodiscard]] std::int64_t first_expiry() const;

  // Opens a reply record at the end of `arena`. close_record() completes and stores it, or stores a
  // head record if no reply was added.
  void open_record(std::string& arena);
  // An empty reply represents a command that could not be decoded.
  void add_reply(std::string& arena, base::ByteView reply);
  void close_record(model::SessionId id, SessionHead& head, std::uint64_t acknowledged,
                    std::string& arena);

  // Fills `reply` and returns true if the reply of an applied command is still stored. Requires
  // that buffered writes have reached the engine. Errors: io_error, corruption.
  [[nodiscard]] base::Result<bool> stored_reply(model::SessionId id, const SessionHead& head,
                                                std::uint64_t serial, std::string& reply);
  // Visits all stored replies in serial order. Preconditions and errors: as stored_reply().
  [[nodiscard]] base::Status visit_replies(model::SessionId id, const SessionHead& head,
                                           const std::function<void(base::ByteView)>& visit);
  [[nodiscard]] const std::map<model::SessionId, SessionHead>& all() const { return heads_; }

 private:
  [[nodiscard]] base::Status load_record(base::ByteView key, base::ByteView value);
  void end(std::map<model::SessionId, SessionHead>::iterator session);
  // Reads the reply record that starts at serial `first`.
  [[nodiscard]] base::Status get(model::SessionId id, std::uint64_t first, std::string& record);
  void forget(model::SessionId id, SessionHead& head);

  ShardState& state_;
  std::map<model::SessionId, SessionHead> heads_;
  std::int64_t next_expiry_ms_ = 0;  // lower bound on the next session expiry
  std::size_t record_offset_ = 0;
  std::uint32_t record_replies_ = 0;
  std::string key_;
  std::string upper_;
};

}  // namespace ostraka::kv
