// Exactly-once writes: the node's session in one shard, its serials, and the window of writes that
// are sent but not answered. The session is registered through the shard's log. The shard applies
// serials without gaps and stores the replies, so a resent write is applied once.
//
// Invariants:
// - Serials are consecutive in submission order, and are assigned when a write is first sent.
// - A serial is resent until it is answered. A call that ends early leaves a `touch` in its place.
// - A session identifier is proposed at most once, so a late duplicate cannot revive an expired
//   session whose replies are forgotten.
//
// Failures:
// - The leader changes, the connection breaks, or the leader reports a gap or lost replies: the
//   whole window is resent in order.
// - No reply arrives: the link may only be slow, so the window is resent after a timeout that grows
//   with its size (RouterOptions::resend_after). Registration retries back off exponentially.
// - The deadline passes: the error is definite if the write was never sent or every attempt was
//   refused. Otherwise it is unknown_outcome.
// - The session has expired: a write that was sent only once, at or after the refused serial, moves
//   to the next session. The other unanswered writes end with unknown_outcome.
// - The disk is full: writes wait for space until their deadline. If a delete waits behind them,
//   those that were certainly not applied fail at once, so that the delete can use the reserve.
//
// Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "base/prng.h"
#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "routing/router/forward/client_session.h"
#include "routing/router/forward/forward_context.h"
#include "routing/router/forward/slot_ring.h"
#include "routing/router/forward/write_queue_time.h"

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::router {

class WritePath {
 public:
  explicit WritePath(Context& context);

  // Whether a new write would wait too long and must be refused. `uncounted` is the number of
  // writes in flight that RouterOptions::queue_calls_of_session exempts.
  [[nodiscard]] bool is_overloaded(std::size_t uncounted);
  void submit(ClientSession& session, Call& call);
  // Completes the session's writes with `cancelled`.
  void abandon(ClientSession& session);
  void flush(base::Instant now);
  // Ends calls that are past their deadline, and resends the window after a long silence.
  void tick(base::Instant now);
  // The earliest instant at which tick() has something to do.
  [[nodiscard]] base::Instant wake_at(base::Instant now) const;

  [[nodiscard]] bool owns(model::SessionId session) const {
    return session == session_ && state_ != State::none;
  }
  void on_result(model::Serial serial, const base::Result<base::ByteView>& results);
  void on_refused(model::Serial first, std::uint32_t count, base::ErrorCode code);
  // The leader may have lost what was sent to it: resends the whole window.
  void restart();
  void stop();

  [[nodiscard]] bool is_registered() const { return state_ == State::active; }
  [[nodiscard]] std::size_t window_calls() const { return window_.size(); }

 private:
  enum class State : std::uint8_t { none, registering, active };
  struct Pending {
    ClientSession* session = nullptr;
    Call* call = nullptr;  // null: abandoned
    Arrival arrival;
  };
  struct Slot {
    ClientSession* session = nullptr;
    Call* call = nullptr;  // null: no caller waits any more
    base::Buffer command;
    Arrival arrival;
    std::uint32_t attempts = 0;       // times sent
    std::uint32_t open_attempts = 0;  // attempts that were not definitely refused
    bool done = false;
    bool is_resent = false;  // the answer to an earlier attempt may never come
  };

  [[nodiscard]] std::size_t in_flight() const { return window_.size() + pending_.size(); }
  [[nodiscard]] base::Instant turn();
  [[nodiscard]] bool wants_session() const {
    return context_.options.register_early || in_flight() > 0;
  }
  bool ensure_registered(base::Instant now);
  void fill_window();
  bool send_batch(base::Instant now);
  base::Status send_to_leader(std::uint64_t first);
  void hold_back(base::Instant now, base::ErrorCode code);
  void end_slot(Slot& slot, const base::Result<base::ByteView>& results);
  void advance();
  void lose_session(std::uint64_t serial);
  void clear_window();
  void replace_by_touch(Slot& slot);
  void unblock_removals(base::ErrorCode refusal);
  [[nodiscard]] bool has_removal();
  void retry_first_alone();
  void expire_pending(base::Instant now);
  void expire_window(base::Instant now);
  [[nodiscard]] base::ErrorCode definite_code() const;
  [[nodiscard]] base::Instant resend_at() const;

  Context& context_;
  base::Prng prng_;
  base::Buffer touch_;
  Target target_;
  State state_ = State::none;
  model::SessionId session_;
  std::deque<Pending> pending_;  // no serial yet
  SlotRing<Slot> window_;        // indexed by serial
  std::size_t window_bytes_ = 0;
  WriteQueueTime queue_time_;
  std::optional<base::Instant> turn_;  // the time cached for this reactor turn
  std::uint64_t sent_ = 1;             // the next serial to send to the current leader
  std::uint64_t removals_end_ = 0;     // no batch continues from the serial before it
  std::uint32_t batch_calls_max_;
  std::optional<base::ErrorCode> last_refusal_;
  base::Instant retry_at_;  // nothing is sent before this time
  base::Instant registration_deadline_;
  // The timeout of the next registration, in multiples of resend_after.
  std::int64_t registration_backoff_ = 1;
  base::Instant heard_at_;  // the last reply, or the first send after a silence
  base::Instant earliest_deadline_ = base::Instant::never();  // a lower bound
  std::vector<base::ByteView> views_;
  std::string frame_;
};

}  // namespace ostraka::router
