// Quiescence of an idle shard. The leader offers it, every reachable member agrees, and from then
// on no replica runs a timer or sends a message until the shard is needed again.
//
// To its peers a quiesced replica is only a slow replica, and the protocol's time stops for it
// (ProtocolClock), so the safety of writes does not depend on the agreement. The agreement ensures
// that no replica stays active without a leader or quiesces while it lacks an entry. A timeout or a
// refusal wakes the leader, which offers again later. If the leader's node fails, the store wakes
// the followers (replication/replica_store/quiescence/silent_nodes.h).
//
// Neither do reads that the voters' terms confirm (reads/term_check.h). Lease reads without waking
// do depend on the agreement. A member that agreed was in the leader's term,
// and sends nothing to a third node while its node's promises name the generation of that
// agreement. With such promises from a quorum, no later leader can have been elected, and this
// leader has applied every committed entry. See docs/design/0011.
//
// Threads: the shard's reactor.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"
#include "protocol/core/event.h"
#include "protocol/core/protocol.h"
#include "replication/replica/clock/log_clock.h"
#include "replication/replica/clock/peer_clocks.h"
#include "replication/replica/clock/protocol_clock.h"
#include "replication/replica/clock/suspend_detector.h"
#include "replication/replica/driver/driver.h"
#include "replication/replica/driver/leader_maintenance.h"
#include "replication/replica/driver/protocol_timers.h"
#include "replication/replica/driver/replica_state.h"
#include "replication/replica/options.h"
#include "replication/replica/quiescence/active_shards.h"
#include "replication/replica/reads/read_index_frame.h"
#include "replication/replica/replica.h"
#include "storage/kv/state_machine.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace ostraka::replica {

// The operations that quiescence needs from the other parts of the replica.
class QuiescenceOwner {
 public:
  QuiescenceOwner() = default;
  QuiescenceOwner(const QuiescenceOwner&) = delete;
  QuiescenceOwner& operator=(const QuiescenceOwner&) = delete;
  virtual ~QuiescenceOwner() = default;

  // The replica is healthy, and no event, write, request or read is pending.
  [[nodiscard]] virtual bool is_idle() const = 0;
  // Frees the caches and buffers that can be rebuilt.
  virtual void release_memory() = 0;
};

class Quiescence {
 public:
  struct Environment {
    model::ShardId shard;
    model::NodeId self;
    port::Executor& executor;
    Driver& driver;
    QuiescenceOwner& owner;
    Host& host;
    Peers& peers;
    const ReplicaState& state;
    const protocol::Protocol& protocol;
    kv::StateMachine& state_machine;
    const LogClock& clock;
    ProtocolClock& protocol_clock;
    SuspendDetector& suspend_detector;
    PeerClocks& peer_clocks;
    ProtocolTimers& timers;
    LeaderMaintenance& work;
    ActiveShards* unquiesced;  // may be null
    NodePromises* promises;    // may be null
    NodeLeases* leases;        // may be null
    Counters& counters;
    const Options& options;
  };
  explicit Quiescence(const Environment& environment) : env_(environment) {}

  // Also true while a leader waits for the answers to its offer.
  [[nodiscard]] bool is_quiesced() const { return is_quiesced_; }
  // Adds this replica to the node's count of active replicas, or removes it. Idempotent.
  void count_unquiesced(bool unquiesced);
  // Quiesces a replica that has just started, without an agreement.
  void begin_quiesced();
  void stop() { timer_.reset(); }

  // Called by the leader's periodic work.
  void offer_if_idle();
  // Called whenever a timer of the protocol fires.
  [[nodiscard]] bool may_pause_heartbeats();
  void on_offer(model::NodeId from, const ReadIndexRequest& offer);
  void on_reply(model::NodeId from, const ReadIndexReply& reply);
  [[nodiscard]] bool awaits_answer_from(model::NodeId from) const;

  // Called before the protocol is given an event.
  void before_step(const protocol::EventBody& body) {
    if (is_quiesced_) {
      wake_for(body);
    }
    if (binds_members_) {
      release_members_for(body);
    }
  }
  // `by` is the sender of the message that wakes the replica; none for a local cause.
  void wake(model::NodeId by);
  void wake_others();
  // Whether the replica has to wake because `node` has become silent or has returned.
  [[nodiscard]] bool is_woken_by(model::NodeId node) const;

  // Counts a read of a quiesced replica. Returns whether it can be served without waking.
  [[nodiscard]] bool admit_quiesced_read(std::uint32_t operations);
  // A follower's request for the commit index counts as a use of the shard.
  void count_read_index_request() { ++read_index_requests_; }
  // The next read is a change stream's poll, which does not count as use of the shard.
  void count_poll() { ++polls_; }

 private:
  [[nodiscard]] bool is_idle(const protocol::ProtocolStatus& now) const;
  void note_request(base::Instant now);
  [[nodiscard]] base::Duration idle_time_in_use(base::Duration most) const;
  [[nodiscard]] std::optional<base::Duration> time_to_expiry(base::Duration limit);
  [[nodiscard]] bool choose_participants(const protocol::ProtocolStatus& now);
  void send_offer(const protocol::ProtocolStatus& status, base::Instant now);
  void send_reply(model::NodeId to, std::uint64_t ticket, bool agrees,
                  std::uint64_t generation = 0);
  void quiesce(base::Instant now);
  void on_agreed();
  void wake_for(const protocol::EventBody& body);
  void wake_leader(model::NodeId woken_by);
  [[nodiscard]] bool has_node_leases();
  void release_members_for(const protocol::EventBody& body);

  Environment env_;
  bool is_quiesced_ = false;
  bool binds_members_ = false;  // by its last offer
  bool is_counted_ = false;     // in ActiveShards

  // Activity, as of the last offer_if_idle().
  std::uint64_t uses_ = 0;      // requests and applied entries
  std::uint64_t requests_ = 0;  // of clients and followers
  std::uint64_t read_index_requests_ = 0;
  std::uint64_t polls_ = 0;
  base::Instant used_at_;
  base::Instant requested_at_;
  base::Duration mean_pause_;  // between requests
  bool in_use_ = false;        // there has been a request since the last offer
  base::Duration backoff_;     // until the next offer, while not in use

  // Reads that need a lease, as of the last may_pause_heartbeats().
  std::uint64_t reads_ = 0;
  base::Instant heartbeats_needed_until_;

  // The newest offer.
  std::uint64_t offer_ = 0;
  std::vector<model::NodeId> unanswered_;
  std::vector<model::NodeId> missing_;  // silent at the offer; their return wakes the leader
  std::vector<std::pair<model::NodeId, std::uint64_t>> agreed_;  // with their generations
  // Ends an unanswered offer, or wakes for the next expiry. Null until the first offer.
  std::unique_ptr<port::Timer> timer_;

  std::uint32_t quiesced_reads_ = 0;  // since reads_since_
  base::Instant reads_since_;
};

}  // namespace ostraka::replica
