// The sending side of a snapshot transfer: exports a shard's ranges from one engine snapshot into
// tables, and streams them in chunks over the bulk channel.
//
// A snapshot is sent only if the engine itself holds the announced index and bounds. A window of
// chunks is in flight, and a blocking job reads the next chunk when the window has room. A broken
// connection, a rejection or a timeout ends the transfer, and the protocol requests a new snapshot.
// The receiver is told, because it has no timeout. Only lasting failures are reported.
// snapshot_receiver.h describes the other side.
//
// Bounds: one transfer per shard and peer, and a limited number in total; the others wait.
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "port/engine.h"
#include "port/executor.h"
#include "port/task/callback_guard.h"
#include "protocol/core/effects.h"
#include "replication/replica_store/internal/context.h"
#include "replication/replica_store/snapshot/catch_up_tracker.h"
#include "replication/replica_store/snapshot/snapshot_frame.h"

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::store {

class SnapshotSender {
 public:
  explicit SnapshotSender(Context& context);
  ~SnapshotSender();

  void request(model::ShardId shard, const protocol::SendSnapshot& request);
  void on_reply(model::NodeId from, const SnapshotReply& reply);
  // A follower with damaged data requests a snapshot at index `at_least` or later.
  void on_wanted(model::NodeId from, model::ShardId shard, model::LogIndex at_least);
  void on_disconnected(model::NodeId peer);
  // The shard was closed.
  void forget(model::ShardId shard);
  // Reports this shard's snapshots in flight to the tracker.
  void report_in_flight(model::ShardId shard, CatchUpTracker& tracker) const;
  // Whether the last attempt failed, and the next one has not yet outlasted its timeout.
  [[nodiscard]] bool is_failing(model::ShardId shard, model::NodeId to) const;
  [[nodiscard]] std::uint32_t active() const { return static_cast<std::uint32_t>(active_.size()); }
  [[nodiscard]] std::uint64_t sent() const { return sent_; }

 private:
  struct Transfer;
  struct Work;
  struct Wanted {
    model::ShardId shard;
    protocol::SendSnapshot request;
    model::Term term;         // of the request
    bool repairs = false;     // requested by the peer; the protocol is not involved
    bool needs_keys = false;  // the peer has refused a snapshot without keys
  };
  struct Abandoned {
    model::ShardId shard;
    model::NodeId to;
    std::uint64_t transfer = 0;
  };
  // Consecutive failed attempts.
  struct Failures {
    base::Instant first;  // since the last report
    base::Instant last;
  };

  void want(const Wanted& wanted);
  void start_next();
  // The engine's snapshot at the replica's applied index, if the replica can be exported now.
  [[nodiscard]] base::Result<std::unique_ptr<port::EngineSnapshot>> capture(
      const Wanted& wanted, replica::Replica& replica) const;
  void start(const Wanted& wanted);
  void begin_export(Transfer& transfer);
  void on_exported(std::uint64_t id);
  void pump(Transfer& transfer);
  [[nodiscard]] bool has_turn(Transfer& transfer);
  void read_chunk(Transfer& transfer);
  void on_chunk_read(std::uint64_t id);
  void send_pending(Transfer& transfer);
  void announce_abandoned();
  void on_timer();
  void remove_files(const std::shared_ptr<Work>& work);
  void finish(std::uint64_t id, const base::Status& result);
  void note_result(model::ShardId shard, model::NodeId to, const base::Status& result);

  Context& context_;
  std::map<std::uint64_t, std::unique_ptr<Transfer>> active_;
  std::deque<Wanted> wanted_;
  std::deque<Abandoned> abandoned_;  // until the transport accepts their last frame
  std::map<std::pair<model::ShardId, model::NodeId>, Failures> failures_;
  std::uint64_t last_id_;
  std::uint64_t sent_ = 0;
  base::Instant booked_until_;  // reserved by the chunks of rate-limited transfers
  std::unique_ptr<port::Timer> timer_;
  port::CallbackGuard guard_;
};

}  // namespace ostraka::store
