// The read path of this node's clients. A read runs on the local replica if its consistency level
// allows that, and is otherwise forwarded to the leader in a batch. Reads are idempotent, so they
// are retried until their deadline when the leader, the connection or replies are lost. If the
// keyspace balances reads, bounded-staleness reads go to the replica that read_balancer.h chooses,
// and to the leader if that replica does not answer in time.
//
// Invariant: the reads of one session are answered in program order and are monotonic. An answer
// that overtakes an earlier read of its session is dropped, and the read is repeated after the
// earlier one. Balanced reads have no such order. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "replication/replica/replica.h"
#include "routing/router/forward/client_session.h"
#include "routing/router/forward/forward_context.h"
#include "routing/router/forward/frames.h"
#include "routing/router/forward/read_balancer.h"
#include "routing/router/forward/slot_ring.h"

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::router {

class ReadPath;

struct ReadSlot final : replica::Read {
  enum class Where : std::uint8_t { free, replica, spread, queued, sent, parked, repeated };

  void complete(const base::Result<base::ByteView>& results) override;

  ReadPath* owner = nullptr;
  ClientSession* session = nullptr;
  Call* call = nullptr;
  ReadSlot* earlier = nullptr;  // in the same session
  ReadSlot* later = nullptr;
  Where where = Where::free;
  bool redirected = false;     // sent to the leader because the local replica cannot answer
  bool has_overtaken = false;  // an earlier answer was dropped
  // For a balanced read: the replica that was asked. None if there is no such request in flight.
  model::NodeId asked = {};
  base::Instant requested_at = {};
  // For a session read: the replica must have all commits up to this time.
  std::optional<base::Instant> fresh_for;
  ReplicaProgress served_at = {};  // what another node's replica had applied when it answered
  std::uint64_t number = 0;        // its number in the ring, once sent
  std::size_t position = 0;        // index in the list of active slots
};

class ReadPath {
 public:
  explicit ReadPath(Context& context) : context_(context) {}

  void submit(ClientSession& session, Call& call);
  void set_routing(FollowerReads reads);
  // Linearizable reads go to this chain tail as long as it serves them. None: to the leader.
  void set_tail(model::NodeId tail);
  void abandon(ClientSession& session);
  void flush(base::Instant now);
  void tick(base::Instant now);
  [[nodiscard]] base::Instant wake_at(base::Instant now) const;
  // The answer to a forwarded read.
  void on_reply(const ReplyRecord& reply, const base::Result<base::ByteView>& results);
  // The replica on this node is no longer reachable.
  void on_lost(model::NodeId node);
  // Requests in flight may have been lost: resends them.
  void restart();
  void stop();

 private:
  friend struct ReadSlot;
  void on_answer(ReadSlot& slot, const base::Result<base::ByteView>& results);
  [[nodiscard]] Target target_at(base::Instant now) const;
  void avoid_tail();
  void start(ReadSlot& slot);
  void ask_replica(ReadSlot& slot, replica::ReadKind kind);
  void queue(ReadSlot& slot);
  [[nodiscard]] bool ask_any(ReadSlot& slot);
  void send_routed(base::Instant now);
  void send_to(model::NodeId node, std::vector<ReadSlot*>& slots, base::Instant now);
  void end_attempt(ReadSlot& slot, bool answered);
  // Redirects to the leader those balanced reads in flight for which `is_over` returns true.
  void give_back(const std::function<bool(const ReadSlot&)>& is_over);
  // Session consistency (read_path_sessions.cc).
  [[nodiscard]] ReplicaProgress state_here() const;
  [[nodiscard]] bool has_last_read(const SessionProgress& mark, const ReplicaProgress& state) const;
  [[nodiscard]] ForwardedRead as_session_read(const ReadSlot& slot) const;
  // Returns false if the read takes the normal path.
  [[nodiscard]] bool ask_for_session(ReadSlot& slot);
  // Updates the session's progress. Returns false if the answer may be older than what the session
  // has seen.
  [[nodiscard]] bool takes_for_session(ReadSlot& slot);

  void send_queued(base::Instant now, model::NodeId leader);
  bool send_batch(model::NodeId leader);
  ReadSlot& take();
  void link(ReadSlot& slot);
  // Removes the slot from all lists and returns it to the pool.
  void release(ReadSlot& slot);
  void withdraw(ReadSlot& slot);
  void end(ReadSlot& slot, const base::Result<base::ByteView>& results);
  // Repeats the reads whose answers had overtaken the session's earlier reads.
  void repeat_parked(ClientSession& session, bool needs_leader);

  Context& context_;
  std::deque<ReadSlot> pool_;
  std::vector<ReadSlot*> free_;
  std::vector<ReadSlot*> active_;
  std::deque<ReadSlot*> queue_;     // reads to send to the leader
  std::deque<ReadSlot*> repeated_;  // reads to start again at the end of the turn
  SlotRing<ReadSlot*> sent_;        // null: answered or abandoned
  Target target_;
  model::NodeId tail_;
  base::Instant tail_again_at_;
  base::Instant retry_at_;
  base::Instant earliest_deadline_ = base::Instant::never();
  std::vector<ReadSlot*> batch_;
  std::unique_ptr<ReadRouting> spread_;
  bool are_replicas_near_ = false;
  base::Duration replica_timeout_;
  base::Instant spread_check_at_ = base::Instant::never();  // when to check for replica timeouts
  std::string frame_;
  ReplicaProgress noticed_;   // the replica's state at the last session read
  base::Instant noticed_at_;  // when a read first observed that state
};

}  // namespace ostraka::router
