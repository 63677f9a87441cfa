// Batches commands on their way into the log. A batch is one entry, with a section per session.
//
// Group commit: a batch is proposed at the end of the turn if at least as many commands are waiting
// as are in the log and not yet applied. The first command therefore leaves immediately, and under
// load two batches alternate: one is synced while the other fills. Options::batch_delay_max bounds
// the wait on links with slow commits. A WriteThrottle may delay a batch for longer.
// While other shards of the node are busy too, GroupCommit decides for all of them.
//
// A script must run on the state in which its entry will be applied. From the first script on,
// commands are held until all earlier entries are applied, and are proposed once the scripts among
// them have run (proposal_queue_scripts.cc).
//
// Under one leadership, a session's serials are proposed without gaps. Repeats are allowed, because
// the state machine deduplicates them. Accepted but unapplied bytes are bounded per shard and node.
// Threads: the shard's reactor.
#pragma once

#include "base/budget.h"
#include "base/bytes.h"
#include "base/result.h"
#include "codec/log/entry.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "port/executor.h"
#include "port/script.h"
#include "replication/replica/clock/log_clock.h"
#include "replication/replica/driver/deferred.h"
#include "replication/replica/driver/driver.h"
#include "replication/replica/driver/exclusive_step.h"
#include "replication/replica/driver/ring_queue.h"
#include "replication/replica/listener.h"
#include "replication/replica/options.h"
#include "replication/replica/proposals/expected_command.h"
#include "replication/replica/proposals/group_commit.h"
#include "replication/replica/proposals/open_entry.h"
#include "replication/replica/proposals/write_throttle.h"
#include "replication/replica/replica.h"
#include "replication/replica/scripts/script_round.h"
#include "storage/kv/state_machine.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::replica {

class ProposalQueue {
 public:
  struct Environment {
    model::ShardId shard;
    port::Executor& executor;
    Driver& driver;
    LogClock& clock;
    kv::StateMachine& state_machine;
    port::ScriptRunner* scripts;  // null: scripts are rejected
    bool keeps_prefixes;          // an entry is never in the log without its predecessors
    Counters& counters;
    const Options& options;
    base::Budget* budget = nullptr;  // the node's limit on bytes(); may be null
    WriteThrottle* throttle = nullptr;
    GroupCommit* group = nullptr;         // may be null
    MainReactor* main_reactor = nullptr;  // as in Parts
    port::EngineCache* engine_cache = nullptr;
  };
  explicit ProposalQueue(const Environment& environment);

  void set_sessions(SessionListener* sessions) { sessions_ = sessions; }
  // Errors: busy, sequence_gap, too_large. The caller has checked that this replica leads.
  [[nodiscard]] base::Status add_commands(model::SessionId session, model::Serial first_serial,
                                          model::Serial acknowledged,
                                          std::span<const base::ByteView> commands);
  // Adds a separate entry: a registration, time advance, state hash or expiry (no session).
  // `command` may be empty.
  [[nodiscard]] base::Status add_entry(codec::EntryType type, model::SessionId session,
                                       base::ByteView command);
  // Adds the entry that raises the cluster to `version`. Later entries may depend on that version.
  [[nodiscard]] base::Status raise_cluster_version(model::ClusterVersion version);
  // Proposes a command of kv::Evictor ahead of all waiting entries. None: it was rejected.
  [[nodiscard]] std::optional<model::LogIndex> propose_eviction(base::ByteView command);
  // While true, only evictions are proposed, apart from one batch per second.
  void wait_for_eviction(bool waits) {
    if (waits != eviction_deadline_.has_value()) [[unlikely]] {
      waits ? begin_eviction_wait() : end_eviction_wait();
    }
  }
  [[nodiscard]] bool has_scripts() const { return is_holding(); }
  [[nodiscard]] bool is_running_script() const { return round_ != nullptr; }
  // Rejects the waiting commands with `code` and clears the state of this leadership.
  void end_leadership(base::ErrorCode code);
  // Entries up to `index` are applied.
  void on_applied(model::LogIndex index);
  // As Replica::expect_command().
  void expect_command() { expected_.expect(env_.executor.now()); }
  // As Replica::kill_script().
  bool kill_script() { return round_ != nullptr && round_->kill(); }
  // Like kill_script(), for a request from another node (codec/command/script_stop.h).
  void stop_script(Read& read);
  [[nodiscard]] std::size_t bytes() const { return open_bytes_ + held_bytes_ + logged_bytes_; }

 private:
  using Open = OpenEntry;
  using Entries = std::vector<std::unique_ptr<Open>>;
  // The highest serials of a session's commands.
  struct Taken {
    model::Serial accepted;
    model::Serial proposed;
  };
  struct Logged {
    model::LogIndex index;
    std::size_t bytes = 0;
    std::uint32_t commands = 0;
  };
  struct Rejection {
    model::SessionId session;
    model::Serial first_serial;
    std::uint32_t count = 0;
    base::ErrorCode code{};
  };

  Open& open_entry(Entries& entries, const codec::EntryHeader& header);
  [[nodiscard]] Open* find_open(const Entries& entries, model::SessionId session,
                                model::Serial next_serial, std::size_t more_bytes);
  // The cluster version in effect when an entry proposed now is applied.
  [[nodiscard]] model::ClusterVersion version_ahead() const {
    return std::max(raised_to_, env_.driver.cluster_version());
  }
  [[nodiscard]] bool is_too_large(std::size_t size) const;
  [[nodiscard]] bool has_room(std::size_t size) const;
  // The time until which the node's write throttle delays the next entry, if it does.
  [[nodiscard]] std::optional<base::Instant> throttled_until() const;
  [[nodiscard]] bool may_wait() const {
    return !hurry_ && open_bytes_ < env_.options.batch_delay_bytes_max;
  }
  void on_release(GroupCommit::Release how);
  void flush_when_due();
  void delay_batch_until(base::Instant end);
  void end_batch_delay();
  void begin_eviction_wait();
  void end_eviction_wait();
  // Whether the next batch or script round must wait. If so, arms `timer` for the deadline.
  [[nodiscard]] bool is_delayed_by_eviction(port::Timer& timer);
  void flush();
  [[nodiscard]] bool can_share_entry(const Open& open) const;
  // Rejects commands that would leave a gap in their session.
  [[nodiscard]] bool admit(const Open& open);
  // Both return the entry's index, or nothing if it was rejected.
  std::optional<model::LogIndex> propose(Open& open);
  std::optional<model::LogIndex> propose(std::span<Open* const> sections);
  void refuse(const Open& open, base::ErrorCode code);
  void report_rejections();

  // proposal_queue_scripts.cc
  [[nodiscard]] bool is_holding() const { return !held_.empty() || round_ != nullptr; }
  [[nodiscard]] base::Status hold_back(model::SessionId session, model::Serial first_serial,
                                       model::Serial acknowledged,
                                       std::span<const base::ByteView> commands);
  void resume_scripts();
  [[nodiscard]] bool begin_round();
  void end_round();
  void hold_again(Entries entries);
  void release();
  void refuse_held(base::ErrorCode code);

  Environment env_;
  base::BudgetShare share_;
  SessionListener* sessions_ = nullptr;
  Entries open_;
  Entries flushing_;
  std::vector<Open*> sections_;  // of flushing_, for the next entry
  Entries free_;
  Entries held_;   // scripts, and the commands after the first script
  Entries later_;  // the replica's own entries; proposed after held_
  std::unique_ptr<ScriptRound> round_;
  ExclusiveStep script_step_;   // the interpreter belongs to the main reactor
  model::LogIndex round_base_;  // the last log index when the round began
  std::size_t held_bytes_ = 0;
  std::uint64_t leaderships_ = 0;            // number of ended leaderships
  model::ClusterVersion raised_to_;          // by an entry of this leadership
  std::map<model::SessionId, Taken> taken_;  // under this leadership
  RingQueue<Logged> logged_;
  std::size_t open_bytes_ = 0;
  std::size_t logged_bytes_ = 0;
  std::uint64_t open_commands_ = 0;
  std::uint64_t logged_commands_ = 0;
  bool hurry_ = false;          // open_ holds more than client commands
  bool is_deferrable_ = false;  // every open entry can wait for a larger batch
  bool gathering_ = false;      // batch_timer_ is armed
  bool has_timeline_ = false;   // an entry of this leadership has begun it
  base::Instant round_due_ = base::Instant::never();  // set while the throttle delays a round
  std::size_t size_hint_ = 0;                         // of the next entry
  std::optional<base::Instant> eviction_deadline_;    // set while proposals wait for eviction
  bool was_delayed_by_eviction_ = false;
  ExpectedCommand expected_;
  std::vector<Rejection> refusals_;
  std::optional<GroupCommit::Member> group_;
  Deferred flush_later_;
  std::unique_ptr<port::Timer> batch_timer_;
  std::unique_ptr<port::Timer> resume_later_;  // starts or continues a script round
};

}  // namespace ostraka::replica
