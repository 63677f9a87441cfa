// The driver's core: feeds the protocol one event at a time and executes the effects.
//
// Re-entrancy: an event that arrives during a step or an apply is queued and stepped afterwards, in
// order. All events wait while the log is reset after a snapshot installation, so that nothing is
// appended to a log that is being replaced.
// Threads: the shard's reactor.
#pragma once

#include "port/log_store.h"
#include "protocol/core/effects.h"
#include "protocol/core/event.h"
#include "replication/replica/clock/lease_stamps.h"
#include "replication/replica/clock/log_clock.h"
#include "replication/replica/clock/peer_clocks.h"
#include "replication/replica/clock/protocol_clock.h"
#include "replication/replica/clock/suspend_detector.h"
#include "replication/replica/driver/apply_loop.h"
#include "replication/replica/driver/driver.h"
#include "replication/replica/driver/leader_maintenance.h"
#include "replication/replica/driver/outbox.h"
#include "replication/replica/driver/protocol_timers.h"
#include "replication/replica/driver/replica_state.h"
#include "replication/replica/driver/ring_queue.h"
#include "replication/replica/driver/snapshot_installer.h"
#include "replication/replica/health/health.h"
#include "replication/replica/log/log_cache.h"
#include "replication/replica/log/log_writer.h"
#include "replication/replica/options.h"
#include "replication/replica/proposals/proposal_queue.h"
#include "replication/replica/proposals/table_gate.h"
#include "replication/replica/quiescence/quiescence.h"
#include "replication/replica/reads/read_dispatcher.h"
#include "replication/replica/reads/reads.h"
#include "replication/replica/reads/stale_reads.h"
#include "replication/replica/replica.h"
#include "storage/kv/state_machine.h"

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

namespace ostraka::replica {

class Replica::Impl final : public Driver,
                            public port::DurableListener,
                            public kv::ApplyListener,
                            public ApplyObserver,
                            public QuiescenceOwner {
 public:
  Impl(Parts parts, const Options& options);
  ~Impl() override;

  void start();
  void set_sessions(SessionListener* sessions);
  void set_config_authority(PrimaryConfigAuthority& config_authority) {
    housekeeping_.config_authority = &config_authority;
  }
  void stop();
  // Returns the reason why these commands cannot be proposed now, if any. With `into_reserve`,
  // commands that only delete may use the reserve of a full disk.
  [[nodiscard]] base::Status check_writable(std::span<const base::ByteView> commands,
                                            bool into_reserve);
  void request(protocol::EventBody body, protocol::RequestId id, OnDone on_done);
  void receive(protocol::Message& message, std::span<const base::Buffer> payloads);
  void compact_log(model::LogIndex upto);
  void fail(base::Error reason);
  model::LogIndex write_out();
  [[nodiscard]] bool reload_state();
  void pause_apply() { apply_loop_.pause(); }
  void set_diverged(bool diverged);
  void set_timeouts(const model::Timeouts& timeouts);
  void set_lease_reads(bool allowed) {
    options_.lease_reads = allowed;
    parts_.protocol->set_lease_reads(allowed);
  }
  [[nodiscard]] model::Term term() const { return term_; }
  void set_write_stalled(bool stalled) { write_stalled_ = stalled; }
  [[nodiscard]] Status status() const;
  [[nodiscard]] bool lacks_table() const { return apply_loop_.lacks_table(); }
  [[nodiscard]] bool quiesced() const { return quiescence_.is_quiesced(); }

  // Driver
  void feed(protocol::EventBody body) override;
  [[nodiscard]] base::Result<model::LogIndex> propose(const base::Buffer& payload) override;
  [[nodiscard]] protocol::RequestId next_request() override;
  [[nodiscard]] bool leads() const override { return state_.leads(); }
  [[nodiscard]] model::ClusterVersion cluster_version() const override {
    return parts_.state_machine->cluster_version();
  }
  [[nodiscard]] model::NodeId leader() const override { return state_.leader(); }
  [[nodiscard]] bool can_read() const override;
  [[nodiscard]] bool can_prefetch() const override;
  [[nodiscard]] bool is_catching_up() const override;
  [[nodiscard]] model::LogIndex last_index() const override {
    return parts_.protocol->status().last_index;
  }
  [[nodiscard]] ClockSample sample_clocks() override;
  [[nodiscard]] base::Instant trusted_from(const ClockSample& sample) override;
  [[nodiscard]] bool disk_full() const override { return health_.is_disk_full(); }
  [[nodiscard]] bool accepts(base::ByteView command) const override {
    return !refusal({&command, 1}, /*into_reserve=*/true).has_value();
  }
  void on_clock_ready() override;
  [[nodiscard]] bool is_clock_ready() const override { return work_.is_ready(); }
  [[nodiscard]] base::ErrorCode on_damage(const base::Error& error) override {
    return health_.on_damage(error);
  }
  void trim_caches() override;
  void maybe_quiesce() override { quiescence_.offer_if_idle(); }
  void wake(model::NodeId by) override { quiescence_.wake(by); }

  // port::DurableListener
  void on_durable(std::uint64_t cookie) override;
  void on_space(bool full) override { health_.set_log_full(full); }

  // kv::ApplyListener
  void on_result(model::SessionId session, model::Serial serial,
                 const base::Result<base::ByteView>& results) override;
  void on_state_hash(model::LogIndex index, std::uint64_t hash) override;
  void on_split(model::ShardId child) override { parts_.host.on_split(parts_.shard, child); }
  void on_awaited(const std::vector<std::uint64_t>& keys) override;
  [[nodiscard]] base::Status prepare_absorb(model::ShardId right,
                                            model::LogIndex frozen_at) override;
  void on_absorbed(model::ShardId right) override { parts_.host.on_absorbed(parts_.shard, right); }
  [[nodiscard]] bool allows_yield() const override { return true; }

  // ApplyObserver
  void on_applied(model::LogIndex index) override;
  void on_apply_failed(const base::Error& error) override;
  void on_apply_suspended(const base::Error& error) override;
  [[nodiscard]] bool on_apply_damaged(const base::Error& error) override;

  // QuiescenceOwner
  [[nodiscard]] bool is_idle() const override;
  void release_memory() override;

  [[nodiscard]] Health& health() { return health_; }
  [[nodiscard]] LogRetention& log_retention() { return log_retention_; }
  [[nodiscard]] const Quiescence& quiescence() const { return quiescence_; }
  [[nodiscard]] SnapshotInstaller& snapshots() { return snapshots_; }
  [[nodiscard]] const ReadDispatcher& read_dispatcher() const { return read_dispatcher_; }
  [[nodiscard]] ProposalQueue& proposal_queue() { return proposal_queue_; }
  [[nodiscard]] TableGate& table_gate() { return table_gate_; }
  [[nodiscard]] Reads& reads() { return reads_; }
  [[nodiscard]] StaleReads& stale_reads() { return stale_reads_; }
  [[nodiscard]] const LogClock& clock() const { return clock_; }
  [[nodiscard]] const Parts& parts() const { return parts_; }
  [[nodiscard]] const Counters& counters() const { return counters_; }

 private:
  struct OwnedMessage {
    protocol::Message message;
    std::vector<base::Buffer> payloads;
  };
  struct Queued {
    protocol::EventBody body;
    std::unique_ptr<OwnedMessage> owned;  // backs a queued Received event
  };
  // The proposal that is being stepped.
  struct Proposing {
    protocol::RequestId id;
    const base::Buffer* payload = nullptr;
    model::LogIndex index;
    std::optional<base::ErrorCode> failed;
  };

  [[nodiscard]] std::optional<base::ErrorCode> refusal(std::span<const base::ByteView> commands,
                                                       bool into_reserve) const;
  // replica_impl.cc
  [[nodiscard]] bool must_wait() const;
  void drain();
  void step(const protocol::EventBody& body);
  void write_first();
  void finish_reset();
  void on_state_loaded();
  // replica_effects.cc
  void execute(protocol::Effects& effects);
  void publish_term();
  void request_primary_config(std::shared_ptr<const model::PrimaryConfig> wanted);
  void note_proposals(const protocol::Effects& effects);
  void append(protocol::Append& append);
  [[nodiscard]] bool can_wait(const protocol::Message& message) const;
  [[nodiscard]] base::Buffer payload_for(const protocol::EntryMeta& meta,
                                         const protocol::Append& append) const;
  [[nodiscard]] const base::Buffer* received_payload(const protocol::EntryMeta& meta) const;
  void answer_requests(const protocol::Effects& effects);
  void answer(protocol::RequestId id, base::Status status);
  void change_role(const protocol::RoleChange& change);

  Parts parts_;
  Options options_;
  Counters counters_;
  ReplicaState state_;
  std::atomic<model::Term> term_;  // read by the main reactor
  StepTime time_;
  bool started_ = false;
  bool stepping_ = false;
  bool write_stalled_ = false;
  bool received_can_wait_ = false;  // the message that is being stepped had kFlagCanWait
  LogCache cache_;
  LogClock clock_;
  SuspendDetector suspend_detector_;
  ProtocolClock protocol_clock_;
  LeaseStamps lease_stamps_{options_.lease};
  PeerClocks peer_clocks_;
  Outbox outbox_;
  ProposalQueue proposal_queue_;
  TableGate table_gate_{
      {parts_.shard, *this, *parts_.state_machine, proposal_queue_, options_, parts_.engine_cache}};
  ApplyLoop apply_loop_;
  Reads reads_;
  StaleReads stale_reads_;
  LeaderMaintenance work_;
  ProtocolTimers timers_;
  LogWriter log_writer_;
  SnapshotInstaller snapshots_;
  Health health_;
  Quiescence quiescence_;
  LogRetention log_retention_{
      {parts_.shard, parts_.self, parts_.peers, *parts_.protocol, *parts_.state_machine}};
  ReadDispatcher read_dispatcher_;
  RingQueue<Queued> queue_;
  // payloads of the message that is being stepped
  std::optional<std::pair<const protocol::Message*, std::span<const base::Buffer>>> received_;
  Proposing proposing_;
  model::LogIndex apply_upto_;  // committed, and durable here
  // State that is off the command path: listeners, pending requests, the applied configuration.
  struct Housekeeping {
    SessionListener* sessions = nullptr;
    PrimaryConfigAuthority* config_authority = nullptr;
    std::uint64_t last_request = 0;
    model::LogIndex reported_applied;  // by the last Applied event
    std::map<protocol::RequestId, OnDone> requests;
    std::shared_ptr<const model::Configuration> applied_configuration;
  } housekeeping_;
};

}  // namespace ostraka::replica
