// Reads of a leader, and reads of whatever is applied.
//
// Linearizable: when the lease covers a clock sample taken after the request was received, the read
// waits until the commit index of that moment is applied; else it waits for a read barrier (one for
// all reads of a turn; Raft thesis section 6.4). Also answers the followers that ask for the commit
// index.
//
// A key whose time is over by the leader's log clock is gone for its clients, but only the log may
// say so, else another leader could show it again: a read that meets such a key puts an entry into
// the log that moves the log time (one at a time, for all such reads) and is served behind it.
// Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "kv/state_machine.h"
#include "model/ids.h"
#include "port/executor.h"
#include "protocol/core/protocol.h"
#include "replica/clock/log_clock.h"
#include "replica/clock/protocol_clock.h"
#include "replica/driver/deferred.h"
#include "replica/driver/driver.h"
#include "replica/driver/ring_queue.h"
#include "replica/options.h"
#include "replica/proposals/proposal_queue.h"
#include "replica/reads/read_index_frame.h"
#include "replica/replica.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::replica {

class Reads final : private kv::ReadClock {
 public:
  struct Environment {
    model::ShardId shard;
    port::Executor& executor;
    Driver& driver;
    Peers& peers;
    const protocol::Protocol& protocol;
    const ProtocolClock& protocol_clock;
    kv::StateMachine& state_machine;
    ProposalQueue& proposal_queue;
    LogClock& clock;
    Counters& counters;
    const Options& options;
  };
  explicit Reads(const Environment& environment);

  void linearizable(Read& read);
  // For a leader that holds the promises of nodes now, and has applied all of its log.
  void by_node_leases(Read& read);
  void remote_by_node_leases(model::NodeId from, std::uint64_t ticket);
  // Serves from what is applied (waits while the state machine is not whole).
  void local(Read& read);
  // A follower asks for the commit index.
  void remote(model::NodeId from, std::uint64_t ticket);
  // True when it waited here.
  bool cancel(Read& read);

  void on_barrier_ready(protocol::RequestId id, model::LogIndex index);
  // False: not a barrier of ours.
  bool on_barrier_failed(protocol::RequestId id, base::ErrorCode code);
  // Something was applied, or the state machine is whole again.
  void on_progress();
  // This replica leads no more: what waits for an entry of its own asks the next leader.
  void end_leadership();
  // Completes everything that waits with `code`.
  void fail_all(base::ErrorCode code);
  // Nothing waits.
  [[nodiscard]] bool idle() const {
    return waiting_.empty() && overdue_.empty() && gathering_.empty() && barriers_.empty();
  }

 private:
  struct Remote {
    model::NodeId from;
    std::uint64_t ticket = 0;
  };
  struct Barrier {
    protocol::RequestId id;
    std::vector<Read*> reads;
    std::vector<Remote> remotes;
    [[nodiscard]] bool empty() const { return reads.empty() && remotes.empty(); }
  };

  // Of those that do not lead, only the tail of a chain answers.
  void at_tail(Read& read);
  [[nodiscard]] bool is_leased();
  [[nodiscard]] bool is_sole_voter() const;
  [[nodiscard]] bool admit(Read& read);
  void wait_or_serve(Read& read, model::LogIndex index);
  void serve(Read& read);
  [[nodiscard]] bool follows_clock(const Read& read) const;
  // kv::ReadClock, for the read that is being served.
  [[nodiscard]] base::WallTime log_time() override;
  void wait_for_expiry(Read& read);
  void serve_expired();
  void advance_log_time();
  void complete(Read& read, base::ErrorCode code);
  void answer(const Remote& remote, bool ok, model::LogIndex index);
  void issue_barrier();

  Environment env_;
  Barrier gathering_;              // joins the next barrier
  std::vector<Barrier> barriers_;  // given to the protocol
  std::vector<Read*> waiting_;     // for an applied index, in order of arrival
  std::vector<Read*> overdue_;     // wait until the log time has reached theirs
  base::WallTime moving_to_;       // by an entry on its way; none: there is none
  Read* serving_ = nullptr;
  std::size_t waiting_bytes_ = 0;
  std::string result_;
  std::string frame_;
  base::Instant cached_clock_;  // of the planted bug
  Deferred issue_later_;
  std::unique_ptr<port::Timer> issue_trusted_;
  std::unique_ptr<port::Timer> advance_time_retry_;
};

}  // namespace ostraka::replica
