// Primary–backup and chain replication as one deterministic state machine over metadata
// (protocol/core/protocol.h). Who leads and who counts is not elected: it comes as
// PrimaryConfigKnown, and a change is asked for by Effects::appointment.
// docs/design/0021-appointed.md says why that is safe.
//
// Threads: none. Owns its copy of the log's metadata, no payloads. Errors: a request that cannot be
// done is answered in Effects::failed; a message that no correct peer sends has no effect but
// Effects::message_refused.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "model/primary_config.h"
#include "protocol/core/log.h"
#include "protocol/core/protocol.h"
#include "protocol/core/reported_state.h"
#include "protocol/core/transfer.h"
#include "protocol/primary_backup/state.h"
#include "protocol/primary_backup/types.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::protocol::primary_backup {

class PrimaryBackup final : public Protocol {
 public:
  // Requires recovered.applied within the log.
  explicit PrimaryBackup(const ProtocolParts& parts);

  void step(const Event& event, Effects& effects) override;
  [[nodiscard]] ProtocolStatus status() const override;
  [[nodiscard]] const model::Configuration& configuration() const override;
  [[nodiscard]] const model::Configuration& commit_quorum() const override {
    return commit_quorum_;
  }
  [[nodiscard]] std::vector<model::Member> possible_members() const override;
  [[nodiscard]] model::LogIndex commit_index() const override { return commit_; }
  [[nodiscard]] model::Term term_at(model::LogIndex index) const override {
    return log_.term_at(index);
  }
  [[nodiscard]] bool lease_covers(base::Instant now) const override;
  [[nodiscard]] bool tail_lease_covers(base::Instant now) const override;
  [[nodiscard]] bool acks_before_commit() const override {
    return has_mode(model::BackupMode::performance);
  }
  [[nodiscard]] model::LogIndex trim_limit() const override { return stable_; }
  [[nodiscard]] std::string describe(const TraceRecord& record) const override {
    return describe_transfer(record);
  }

 private:
  // appointed.cc: dispatch, epochs, outboxes
  void on(const Started&) {}
  void on(const Applied&) {}
  void on(const TimerFired& event);
  void on(const Received& event);
  void on(const Durable& event);
  void on(const LogCompacted& event);
  void on(const PeerUnreachable& event);
  void on(const DiskSpace& event) { disk_ = event; }
  [[nodiscard]] bool settle_epoch(const Message& message);
  void enter_epoch(model::Term epoch);
  void finish();
  void persist_hard_state();
  Message& compose(model::NodeId to, MessageKind kind, AppendToken behind);
  Message& compose(model::NodeId to, MessageKind kind);
  void fail(RequestId id, base::ErrorCode code);
  void fail_not_primary(RequestId id);
  [[nodiscard]] Role role() const;
  [[nodiscard]] model::NodeId leader() const;
  [[nodiscard]] bool has_mode(model::BackupMode mode) const {
    return known_ != nullptr && model::has_mode(known_->rules, mode);
  }
  [[nodiscard]] bool is_chain() const {
    return known_ != nullptr && known_->rules.kind == model::ReplicationKind::chain;
  }
  [[nodiscard]] model::LogIndex durable() const { return durability_.log.index(); }

  // step_takeover.cc
  void on(const PrimaryConfigKnown& event);
  void on(const Campaign&);
  void on(const StepDown&);
  void on(const TransferLeadership& event);
  void on_periodic_check();
  void on_watch_timer();
  void watch();
  void watch_at(base::Instant due);
  [[nodiscard]] bool has_replica_data() const;
  [[nodiscard]] bool is_called() const;
  [[nodiscard]] bool may_take_over() const;
  [[nodiscard]] base::Instant free_at() const;
  [[nodiscard]] base::Instant failover_at() const;
  void request_failover();
  void begin_leading();
  void stop_leading();
  void advance_transfer();

  // step_counting.cc: who counts
  void on(const ChangeMembership& event);
  void take_peers();
  void settle_change();
  void reconsider();
  void choose_joiners(const model::Configuration& members);
  [[nodiscard]] std::vector<model::NodeId> next_backups(const model::Configuration& members) const;
  [[nodiscard]] bool is_ready_for(const model::Configuration& members,
                                  const std::vector<model::NodeId>& backups) const;
  [[nodiscard]] bool is_absent(const Peer& peer) const;
  [[nodiscard]] bool is_failing(const Peer& peer) const;
  [[nodiscard]] base::Duration silence_duration(const Peer& peer) const;
  [[nodiscard]] base::Duration stall_duration(const Peer& peer) const;
  [[nodiscard]] base::Duration disk_full_duration(const Peer& peer) const;
  [[nodiscard]] bool may_drop_without_substitute(const Peer& peer) const;
  [[nodiscard]] bool has_caught_up(const Peer& peer) const;
  [[nodiscard]] std::vector<model::EpochEnd> epoch_ends() const;
  void request_config(model::PrimaryConfig next);
  [[nodiscard]] Peer* find(model::NodeId id);
  [[nodiscard]] const Peer* find(model::NodeId id) const;

  // step_primary.cc
  void on(const Propose& event);
  [[nodiscard]] std::optional<base::ErrorCode> refusal_of(const Propose& event) const;
  void append_own(EntryKind kind, std::uint32_t payload_bytes);
  void on_heartbeat_timer();
  void on_append_ack(const Message& message);
  void on_heartbeat_ack(const Message& message);
  void send_heartbeats();
  [[nodiscard]] std::uint8_t epoch_flags() const;
  [[nodiscard]] bool is_settled() const { return stable_ >= leading_.first_of_epoch; }
  void advance_commit();
  void proceed();

  // step_flow.cc
  void on(const SnapshotSent& event);
  void note_match(Peer& peer, model::LogIndex match, model::LogIndex received);
  void send_probe(Peer& peer);
  void backtrack(Peer& peer, const Message& message);
  void want_snapshot(Peer& peer);
  void send_entries();
  [[nodiscard]] bool is_chain_intact() const;
  void send_along_chain();
  [[nodiscard]] bool may_wait(const Peer& peer);
  void send_directly(Peer& peer);
  Message& compose_append(model::NodeId to, model::LogIndex next);
  void note_sent(Progress& log, const Message& message, const Log::Batch& batch);

  // step_backup.cc: of whoever is not primary
  void on(const SnapshotReceived& event);
  void on(const SnapshotInstalled& event);
  void on_append(const Message& message);
  void on_heartbeat(const Message& message);
  void note_primary_contact(const Message& message);
  void compare_as_outsider();
  [[nodiscard]] model::LogIndex acknowledged_index() const;
  [[nodiscard]] model::LogIndex kept_by_primary(model::LogIndex upto) const;
  [[nodiscard]] bool store_entries(const Message& message);
  void reject_append(const Message& message);
  void pass_on(const Message& message);
  void acknowledge();
  void commit_to(model::LogIndex index);

  // step_reads.cc
  void on(const ReadBarrier& event);
  void update_lease();
  [[nodiscard]] bool has_lease(base::Instant now) const;
  [[nodiscard]] std::uint64_t confirmed_round() const;
  void grant_lease(Peer& peer, Message& heartbeat);
  void take_lease(const Message& heartbeat);
  void advance_reads();
  void end_reads(base::Instant due_by, base::ErrorCode code);

  const model::NodeId self_;
  const Settings settings_;
  base::Instant now_;
  Effects* out_ = nullptr;  // during a step only

  // second_term: the last epoch in which this node answered ahead of its backups.
  HardState hard_;
  Log log_;
  Durability durability_;
  model::LogIndex commit_;
  model::LogIndex stable_;  // every later primary has the log up to here; <= commit_
  std::optional<SnapshotMeta> installing_;
  DiskSpace disk_;

  std::shared_ptr<const model::PrimaryConfig> known_;  // the newest one; null until the first
  // Of a primary, or one that hands over: it may be recorded at any time, until a later one is.
  std::shared_ptr<const model::PrimaryConfig> asked_;
  model::Configuration commit_quorum_;

  bool leads_ = false;
  Leading leading_;
  Following following_;
  Watch watch_;
  Transfer transfer_;
  struct {
    ReportedState told;
    std::uint64_t resent_bytes = 0;
    bool log_lost = false;  // acknowledged entries are missing: no part in anything any more
    std::optional<model::LogIndex> diverged_after;
  } facts_;
};

}  // namespace ostraka::protocol::primary_backup
