// The router of one node: one shard, one session of the node in that shard's state.
//
// Every write of every client connection of this node gets the next serial of the node's session,
// in submit order; the shard applies serials without gaps and stores replies, so a resent suffix is
// done once. Resent is always the whole unacknowledged suffix, in order. See README.md.
//
// Threads: one reactor. Ownership: everything passed in outlives the router. stop() before
// destruction completes what is in flight; destruction alone (a simulated crash) calls nobody.
#pragma once

#include "base/replica_choice.h"
#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "peer/transport.h"
#include "port/executor.h"
#include "port/script.h"
#include "replica/listener.h"
#include "router/router.h"
#include "router/shard.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

namespace ostraka::router {

struct RouterOptions {
  model::ShardId shard = {};
  model::NodeId self = {};
  std::uint64_t seed = 0;  // session identifiers are drawn from it: new per process start
  // Whether the node's session is registered as soon as there is a leader. Else with the first
  // write, which then takes one more round through the log, and a quiet shard has no session.
  bool register_early = true;
  // Bounds: beyond, a call is completed with busy at once. One call alone may have any size.
  // Higher: a connection, or the node, may send more ahead, and more memory waits for the leader.
  std::size_t session_bytes_max = 120U << 20;  // the largest command, and others behind it
  std::size_t session_calls_max = 16U << 10;
  std::size_t node_bytes_max = 256U << 20;
  std::size_t node_calls_max = 256U << 10;
  // A write that would wait longer than this, besides what an answer takes without a queue, is
  // completed with busy at once; not while fewer than so many writes are in flight. Longer: fewer
  // refusals in a burst, and every answer behind it comes later.
  base::Duration queue_time_max = base::Duration::milliseconds(30);
  std::size_t queue_calls_min = 2048;
  // Of one connection no more count for that, so its own pipeline never has it refused.
  std::size_t queue_calls_of_session = 1024;
  // Writes sent and not answered. Below kv::SessionLimits::replies_kept_max, or stored replies
  // would be forgotten before they are acknowledged. Lower: less under way to a far leader.
  std::uint32_t window_calls_max = 4096;
  std::size_t window_bytes_max = 32U << 20;
  std::size_t frame_bytes_max = 512U << 10;  // of commands in one forwarded batch
  // After a refusal (busy, no leader) the same leader is asked again after this. Shorter: a write
  // goes on sooner, and a leader that is full hears more of what it cannot take.
  base::Duration retry_interval = base::Duration::milliseconds(20);
  // Without any answer for so long, and a second for each 128 KiB of it, the suffix is sent again.
  // Shorter: a lost answer costs less time, and a slow link carries the same bytes twice.
  base::Duration resend_after = base::Duration::milliseconds(1000);
  // For scripts over shards; outlives the router. Null: they are refused.
  port::ScriptRunner* scripts = nullptr;
  // Of one try of such a script, its waiting for shards included. Longer than a call may take: its
  // client does not hear why it was ended.
  base::Duration script_time_max = base::Duration::seconds(4);
};

struct RouterCounters {
  std::uint64_t writes = 0;         // accepted from sessions of this node
  std::uint64_t reads = 0;          // accepted from sessions of this node
  std::uint64_t busy = 0;           // refused at a bound
  std::uint64_t forwarded = 0;      // commands and reads sent to another node
  std::uint64_t served = 0;         // commands and reads taken from other nodes
  std::uint64_t resends = 0;        // times that an unacknowledged suffix was sent again
  std::uint64_t registrations = 0;  // sessions of the node that were asked for
  std::uint64_t unknown_outcomes = 0;
  std::uint64_t expired_retries = 0;  // of these, sent more than once when the session had expired
  std::uint64_t deadlines = 0;        // calls that ended at their deadline, unknown ones included
  std::uint64_t transactions = 0;     // over several shards, committed from this node
  std::uint64_t conflicts = 0;        // tries of them that another one was in the way of
  std::uint64_t lock_conflict_retries = 0;  // plain commands that met one, and went again
  std::uint64_t settled = 0;                // ended here in place of the node that had begun them
};

struct RouterStatus {
  std::size_t sessions = 0;
  std::size_t calls_in_flight = 0;
  std::size_t bytes_in_flight = 0;
  std::size_t window_calls = 0;
  std::size_t waiters = 0;  // of this node, and of others that it knows as the leader
  bool session_registered = false;
  RouterCounters counters;
};

// What is in flight: counted against node_calls_max and node_bytes_max.
struct RouterLoad {
  std::size_t calls = 0;
  std::size_t bytes = 0;
};

class NodeRouter final : public Router, public replica::SessionListener {
 public:
  NodeRouter(port::Executor& executor, Shard& shard, peer::Transport& transport,
             RouterOptions options);
  ~NodeRouter() override;

  // --- Router ---
  [[nodiscard]] std::unique_ptr<Session> open_session() override;
  void wait(Waiter& waiter) override;
  void leave(Waiter& waiter) override;
  [[nodiscard]] base::WallTime log_time_now() override;
  [[nodiscard]] bool refuse_write() override;
  [[nodiscard]] bool ready() const override;

  // --- From the replica ---
  void on_result(model::ShardId shard, model::SessionId session, model::Serial serial,
                 const base::Result<base::ByteView>& results) override;
  void on_refused(model::ShardId shard, model::SessionId session, model::Serial first_serial,
                  std::uint32_t count, base::ErrorCode code) override;
  void on_leadership(model::ShardId shard, bool leads_here, model::NodeId leader) override;
  void on_awaited(model::ShardId shard, const std::vector<std::uint64_t>& keys) override;

  // Shard::leader() may say something else now. on_leadership() is for more than that: there
  // everything unanswered is sent again.
  void on_leader_heard();

  // --- Plug into the node's peer::TransportHandler ---
  // True when the frame was the router's (forward_request, forward_reply).
  bool on_frame(model::NodeId from, peer::FrameType type, model::ShardId shard,
                base::ByteView body);
  void on_connected(model::NodeId peer);
  void on_disconnected(model::NodeId peer);

  // Reads that any copy may answer are spread over these nodes; without a policy the copy here
  // answers them, if there is one, and else the leader.
  void set_read_routing(std::optional<base::ChoicePolicy> policy,
                        std::vector<base::ReplicaWeight> replicas);
  // Of a chain: who gets the linearizable reads. None: the leader.
  void read_at(model::NodeId tail);

  // Completes everything in flight: shutting_down when certainly not done, else unknown_outcome.
  // Refuses new calls.
  void stop();
  [[nodiscard]] RouterStatus status() const;
  // Whoever holds calls of the same clients elsewhere adds them here, so that one bound holds for
  // all, and takes them off again.
  [[nodiscard]] RouterLoad& load();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace ostraka::router
