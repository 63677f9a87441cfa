// Reads of this node's clients: at the local replica where that may answer, else at the leader, in
// batches; tried again until their deadline, since a read may be repeated.
//
// Invariant: the reads of one session are answered in program order from states that never go
// back: an answer that overtook an earlier read of its session is dropped and the read is done
// again after that one. Reads that a keyspace spreads over copies are of no such order. Threads:
// one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "replica/replica.h"
#include "router/forward/client_session.h"
#include "router/forward/forward_context.h"
#include "router/forward/read_balancer.h"
#include "router/forward/slot_ring.h"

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
  enum class Where : std::uint8_t { free, replica, spread, queued, sent, parked };

  void complete(const base::Result<base::ByteView>& results) override;

  ReadPath* owner = nullptr;
  ClientSession* session = nullptr;
  Call* call = nullptr;
  ReadSlot* earlier = nullptr;  // of the same session
  ReadSlot* later = nullptr;
  Where where = Where::free;
  bool redirected = false;  // to the leader: the local replica cannot answer
  // By the spread: whose copy was asked; none: nobody's, or it has answered.
  model::NodeId asked = {};
  base::Instant requested_at = {};
  // Of a session's read: the copy here was asked for all commits up to then.
  std::optional<base::Instant> fresh_for;
  std::uint64_t number = 0;  // in the ring, when sent
  std::size_t position = 0;  // in the list of active slots
};

class ReadPath {
 public:
  explicit ReadPath(Context& context) : context_(context) {}

  void submit(ClientSession& session, Call& call);
  // Reads that any copy may answer are spread over these. Without one they go to the copy here.
  void set_routing(std::optional<base::ChoicePolicy> policy,
                   std::vector<base::ReplicaWeight> replicas);
  // Linearizable reads go to the tail of a chain while it answers them; none: to the leader.
  void set_tail(model::NodeId tail);
  void abandon(ClientSession& session);
  void flush(base::Instant now);
  void tick(base::Instant now);
  [[nodiscard]] base::Instant wake_at(base::Instant now) const;
  // The answer to a forwarded read.
  void on_reply(std::uint64_t number, const base::Result<base::ByteView>& results);
  // Its copy does not answer any more.
  void on_lost(model::NodeId node);
  // What was sent may be lost: ask again.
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
  // Of those that were sent to copies: whom `is_over` says so about is done by the leader.
  void give_back(const std::function<bool(const ReadSlot&)>& is_over);
  // Sessions of clients (read_path_sessions.cc).
  [[nodiscard]] ReplicaProgress state_here() const;
  [[nodiscard]] bool has_last_read(const SessionProgress& mark) const;
  // False: it goes the usual way.
  [[nodiscard]] bool ask_for_session(ReadSlot& slot);
  // Notes the answer in the mark. False: it may be older than what the session has seen.
  [[nodiscard]] bool takes_for_session(ReadSlot& slot);

  void send_queued(base::Instant now, model::NodeId leader);
  bool send_batch(model::NodeId leader);
  ReadSlot& take();
  void link(ReadSlot& slot);
  // Takes it out of every list and gives it back.
  void release(ReadSlot& slot);
  void withdraw(ReadSlot& slot);
  void end(ReadSlot& slot, const base::Result<base::ByteView>& results);

  Context& context_;
  std::deque<ReadSlot> pool_;
  std::vector<ReadSlot*> free_;
  std::vector<ReadSlot*> active_;
  std::deque<ReadSlot*> queue_;  // for the leader
  SlotRing<ReadSlot*> sent_;     // null: answered or given up
  Target target_;
  model::NodeId tail_;
  base::Instant tail_again_at_;
  base::Instant retry_at_;
  base::Instant earliest_deadline_ = base::Instant::never();
  std::vector<ReadSlot*> batch_;
  std::unique_ptr<ReadRouting> spread_;
  base::Instant spread_check_at_ = base::Instant::never();  // for copies that do not answer
  std::string frame_;
  ReplicaProgress noticed_;   // of the copy here, by the last read of a session
  base::Instant noticed_at_;  // by the first one that found it so
};

}  // namespace ostraka::router
