// A replica's background work. The leader expires and evicts keys and expires idle sessions
// through the log, and checks the log time against a quorum's clocks. Every replica deletes keys of
// old generations.
//
// Threads: the shard's reactor.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "model/membership.h"
#include "port/cold_read.h"
#include "port/executor.h"
#include "protocol/core/protocol.h"
#include "replication/replica/clock/clock_fence.h"
#include "replication/replica/clock/log_clock.h"
#include "replication/replica/clock/peer_clocks.h"
#include "replication/replica/driver/driver.h"
#include "replication/replica/driver/eviction.h"
#include "replication/replica/options.h"
#include "replication/replica/proposals/proposal_queue.h"
#include "replication/replica/reads/read_index_frame.h"
#include "replication/replica/replica.h"
#include "storage/kv/state_machine.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::replica {

class LeaderMaintenance {
 public:
  struct Environment {
    model::ShardId shard;
    model::NodeId self;
    port::Executor& executor;
    Driver& driver;
    Peers& peers;
    const protocol::Protocol& protocol;
    kv::StateMachine& state_machine;
    ProposalQueue& proposal_queue;
    LogClock& clock;
    PeerClocks& peer_clocks;
    ClockFence* fence;  // may be null
    const Options& options;
    port::EngineCache* engine_cache;  // may be null
  };
  explicit LeaderMaintenance(const Environment& environment);

  void start();
  void stop();
  // Continues after a pause of any length.
  void resume();
  // Leadership was gained.
  void on_leadership();
  void on_applied() { eviction_.check(); }
  // Runs one step of garbage collection. Returns true if more work remains, also if that work
  // waits for the disk.
  [[nodiscard]] bool collect_garbage();
  // This replica leads and its log time is confirmed.
  [[nodiscard]] bool is_ready() const { return env_.driver.leads() && reported_ready_; }
  // As of the last tick, full disks leave no quorum of voters with room for entries.
  [[nodiscard]] bool is_quorum_full() const { return quorum_full_; }
  // The voter with the longest log among those fit to lead; none unless a quorum can store entries.
  // Only voters whose durable log extends beyond `above` count.
  [[nodiscard]] model::NodeId transferee(model::LogIndex above) const;
  // The log time must not advance until the voters' clocks have been probed.
  [[nodiscard]] bool wants_clocks() const;
  void on_clock_reply(model::NodeId from, const ReadIndexReply& reply);

 private:
  void arm(base::Duration from_now);
  void tick();
  void remove_expired();
  void hand_over_if_log_only();
  [[nodiscard]] bool relies_on_clock_fence() const;
  void ask_clocks();
  void count_clocks();
  [[nodiscard]] bool has_all_clocks() const;  // every voter's clock is known
  void report_ready();
  [[nodiscard]] bool has_space(const std::vector<model::Member>& voters,
                               const protocol::ProtocolStatus& status, model::LogIndex above) const;
  void count_space();
  [[nodiscard]] std::optional<WallRange> majority_of(const std::vector<model::Member>& voters);

  Environment env_;
  std::map<model::NodeId, base::WallTime> clocks_;  // answers to clock_ticket_
  std::uint64_t clock_ticket_ = 0;
  std::optional<base::Instant> requested_at_;  // of the outstanding probe
  bool reported_ready_ = false;                // under this leadership
  bool quorum_full_ = false;
  model::LogIndex expiry_proposed_at_;  // must be applied before the next expiry is proposed
  std::vector<base::WallTime> sorted_;
  std::string frame_;
  port::ColdRead expiry_read_;
  port::ColdRead garbage_read_;
  Eviction eviction_{
      {env_.executor, env_.driver, env_.state_machine, env_.proposal_queue, env_.engine_cache}};
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::replica
