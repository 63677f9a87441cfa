// The driver itself: feeds the protocol one event at a time and carries out the effects.
//
// Re-entrancy: an event that arrives while a step (or an apply) is under way is queued and stepped
// behind it, in order. While the log is being reset behind an installed snapshot all events wait,
// so that nothing is appended to a log that is being replaced. Threads: the shard's reactor.
#pragma once

#include "kv/state_machine.h"
#include "port/log_store.h"
#include "protocol/core/effects.h"
#include "protocol/core/event.h"
#include "replica/internal/apply_loop.h"
#include "replica/internal/clock_watch.h"
#include "replica/internal/driver.h"
#include "replica/internal/intake.h"
#include "replica/internal/leader_work.h"
#include "replica/internal/log_cache.h"
#include "replica/internal/log_clock.h"
#include "replica/internal/outbox.h"
#include "replica/internal/peer_clocks.h"
#include "replica/internal/protocol_clock.h"
#include "replica/internal/read_index_frame.h"
#include "replica/internal/reads.h"
#include "replica/internal/ring_queue.h"
#include "replica/internal/stale_reads.h"
#include "replica/options.h"
#include "replica/replica.h"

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
                            public ApplyObserver {
 public:
  Impl(Parts parts, const Options& options);
  ~Impl() override;

  void start();
  void set_sessions(SessionListener* sessions);
  void set_appointer(Appointer& appointer) { housekeeping_.appointer = &appointer; }
  void stop();
  // Why a proposal of these commands cannot be accepted now, if so. `into_reserve`: it may go into
  // the reserve of a full disk when all of them only remove.
  [[nodiscard]] base::Status check_writable(std::span<const base::ByteView> commands,
                                            bool into_reserve);
  void request(protocol::EventBody body, protocol::RequestId id, OnDone on_done);
  void receive(protocol::Message& message, std::span<const base::Buffer> payloads);
  void on_read_index_request(model::NodeId from, base::ByteView body);
  void on_read_index_reply(model::NodeId from, base::ByteView body);
  void read(Read& read);
  void snapshot_installed(const protocol::SnapshotMeta& meta);
  void compact_log(model::LogIndex upto);
  void fail(base::Error reason);
  model::LogIndex write_out();
  [[nodiscard]] bool reload_state();
  void pause_apply() { apply_loop_.pause(); }
  void set_space(Space space);
  void set_damaged(bool damaged);
  void set_diverged(bool diverged);
  void set_write_stalled(bool stalled) { flags_.write_stalled = stalled; }
  [[nodiscard]] Status status() const;
  [[nodiscard]] bool asleep() const { return flags_.asleep; }
  [[nodiscard]] bool is_woken_by(model::NodeId node) const;

  // Driver
  void feed(protocol::EventBody body) override;
  [[nodiscard]] base::Result<model::LogIndex> propose(const base::Buffer& payload) override;
  [[nodiscard]] protocol::RequestId next_request() override;
  [[nodiscard]] bool leads() const override { return role_.role == protocol::Role::leader; }
  [[nodiscard]] model::ClusterVersion cluster_version() const override {
    return parts_.state_machine->cluster_version();
  }
  [[nodiscard]] model::NodeId leader() const override { return role_.leader; }
  [[nodiscard]] bool can_read() const override;
  [[nodiscard]] model::LogIndex last_index() const override {
    return parts_.protocol->status().last_index;
  }
  [[nodiscard]] ClockSample sample_clocks() override;
  [[nodiscard]] base::Instant trusted_from(const ClockSample& sample) override;
  [[nodiscard]] bool disk_full() const override { return flags_.disk_full; }
  void on_clock_ready() override;
  [[nodiscard]] base::ErrorCode on_damage(const base::Error& error) override;
  void trim_caches() override;
  void look_for_sleep() override;
  void wake(model::NodeId by) override;

  // port::DurableListener
  void on_durable(std::uint64_t cookie) override;
  void on_space(bool full) override;

  // kv::ApplyListener
  void on_result(model::SessionId session, model::Serial serial,
                 const base::Result<base::ByteView>& results) override;
  void on_state_hash(model::LogIndex index, std::uint64_t hash) override;
  void on_split(model::ShardId child) override { parts_.host.on_split(parts_.shard, child); }
  void on_awaited(const std::vector<std::uint64_t>& keys) override;
  [[nodiscard]] base::Status prepare_absorb(model::ShardId right,
                                            model::LogIndex frozen_at) override;
  void on_absorbed(model::ShardId right) override { parts_.host.on_absorbed(parts_.shard, right); }
  [[nodiscard]] bool lets_pause() const override { return true; }

  // ApplyObserver
  void on_applied(model::LogIndex index) override;
  void on_apply_failed(const base::Error& error) override;
  void on_apply_suspended(const base::Error& error) override;
  [[nodiscard]] bool on_apply_damaged(const base::Error& error) override;

  [[nodiscard]] Intake& intake() { return intake_; }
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
    std::unique_ptr<OwnedMessage> owned;  // what a Received that had to wait points to
  };
  enum class AppendKind : std::uint8_t { of_protocol, of_start, reset };
  struct PendingAppend {
    AppendKind kind = AppendKind::of_protocol;
    std::uint64_t cookie = 0;
    base::Instant begun;
    protocol::AppendToken token;
    model::Term term;
    model::LogIndex index;
  };
  struct Flags {
    bool started = false;
    bool stopped = false;  // by stop()
    bool stepping = false;
    bool installing = false;     // from install_snapshot to SnapshotInstalled
    bool resetting_log = false;  // events wait
    bool disk_full = false;      // log_full, engine_full, or space_ says so
    bool log_full = false;
    bool engine_full = false;
    bool write_stalled = false;
    bool asleep = false;
    bool binds_members = false;  // by its last offer of sleep
    bool counted = false;        // among the awake ones of the node
  };
  struct ProtocolTimer {
    std::unique_ptr<port::Timer> timer;
    base::Instant deadline = base::Instant::never();  // as the protocol said it
  };
  // The proposal that is being stepped.
  struct Proposing {
    protocol::RequestId id;
    const base::Buffer* payload = nullptr;
    model::LogIndex index;
    std::optional<base::ErrorCode> failed;
  };
  // What is written or about to be.
  struct Durability {
    std::uint64_t cookie = 0;
    protocol::HardState hard_state;
    protocol::SnapshotMeta installing;
    model::LogIndex apply_upto;
    RingQueue<PendingAppend> appends;
  };

  // replica_space.cc
  void settle_disk_full();
  [[nodiscard]] bool has_reserve() const;
  void hand_over_full();
  // replica_fitness.cc
  void watch_log();
  void look_at_log();
  void note_durable(const PendingAppend& done);
  void settle_fitness();
  [[nodiscard]] bool lacks_shard() const;
  void hand_over_unfit();
  void probe_log();
  void look_soon();
  [[nodiscard]] bool has_others() const;
  // replica_sleep.cc
  [[nodiscard]] bool is_idle(const protocol::ProtocolStatus& now) const;
  [[nodiscard]] std::optional<base::Duration> time_to_deadline(base::Duration limit);
  [[nodiscard]] bool find_company(const protocol::ProtocolStatus& now);
  void offer_sleep(const protocol::ProtocolStatus& status, base::Instant now);
  void on_sleep_offer(model::NodeId from, const ReadIndexRequest& offer);
  void on_sleep_reply(model::NodeId from, const ReadIndexReply& reply);
  [[nodiscard]] bool is_before_answer(model::NodeId from) const;
  void send_sleep_reply(model::NodeId to, std::uint64_t ticket, bool agrees,
                        std::uint64_t generation = 0);
  void begin_asleep();
  void count_awake(bool awake);
  void fall_asleep(base::Instant now);
  void settle_down();
  void wake_for(const protocol::EventBody& body);
  void wake_others();
  void call_leader(model::NodeId woken_by);
  // replica_sleeping_reads.cc
  [[nodiscard]] bool sleeps_through_read();
  [[nodiscard]] bool has_node_leases();
  void release_members_for(const protocol::EventBody& body);
  void on_frame_of_promises(model::NodeId from, const ReadIndexRequest& request);
  // replica_impl.cc
  [[nodiscard]] bool must_wait() const;
  void drain();
  void step(const protocol::EventBody& body);
  void write_first();
  PendingAppend& new_append(AppendKind kind);
  void reset_log(const LogPosition& start, AppendKind kind);
  void finish_reset();
  // replica_effects.cc
  void execute(protocol::Effects& effects);
  void note_proposals(const protocol::Effects& effects);
  void append(protocol::Append& append);
  [[nodiscard]] base::Buffer payload_for(const protocol::EntryMeta& meta,
                                         const protocol::Append& append) const;
  [[nodiscard]] const base::Buffer* received_payload(const protocol::EntryMeta& meta) const;
  void arm_timers(const std::vector<protocol::TimerRequest>& requests);
  void answer_requests(const protocol::Effects& effects);
  void answer(protocol::RequestId id, base::Status status);
  void handle_snapshots(const protocol::Effects& effects);
  void change_role(const protocol::RoleChange& change);

  Parts parts_;
  Options options_;
  Counters counters_;
  Flags flags_;
  Space space_ = Space::enough;  // of the file system
  std::optional<base::Error> error_;
  protocol::RoleChange role_{protocol::Role::follower, {}, {}};
  LogCache cache_;
  LogClock clock_;
  ClockWatch clock_watch_;
  ProtocolClock protocol_clock_;
  PeerClocks peer_clocks_;
  Outbox outbox_;
  Intake intake_;
  ApplyLoop apply_loop_;
  Reads reads_;
  StaleReads stale_reads_;
  LeaderWork work_;
  protocol::Effects effects_;
  RingQueue<Queued> queue_;
  // payloads of the message that is being stepped
  std::optional<std::pair<const protocol::Message*, std::span<const base::Buffer>>> received_;
  Proposing proposing_;
  Durability durability_;
  // Whether this node can do the work of a leader (replica_fitness.cc).
  struct {
    Fitness told;  // to the protocol and to people
    bool slow = false;
    std::optional<base::Error> damage;
    bool watching = false;  // the timer is armed
    base::Instant due;      // the timer's deadline
    base::Instant slow_at;  // last time that a write of the log was
    base::Instant role_since;
    base::Instant lacks_since;  // a shard that the log absorbs, asked for again and again until
    base::Instant lacked_at;    // then
    base::Instant since;        // time before this counts for no write
    std::unique_ptr<port::Timer> timer;
  } health_;
  // Of a shard that nobody uses (replica_sleep.cc).
  struct {
    std::uint64_t uses = 0;       // at the last look
    std::uint64_t asked = 0;      // of these, by somebody
    std::uint64_t questions = 0;  // of followers, for the commit index
    base::Instant used_at;
    bool in_use = false;                    // somebody has asked since it woke
    base::Duration patience;                // while nobody has, until the next offer
    std::uint64_t offer = 0;                // the newest
    std::vector<model::NodeId> unanswered;  // by whom
    std::vector<model::NodeId> missing;     // was silent then: has to be woken for when it is back
    std::vector<std::pair<model::NodeId, std::uint64_t>> agreed;  // with their generations
    std::uint32_t reads = 0;                                      // that it has slept through
    base::Instant reads_since;
    std::unique_ptr<port::Timer> timer;  // ends the offer, or the sleep; of who has led
  } sleep_;
  // What is off the path of a command: who asked for what, timers, the configuration last told.
  struct Housekeeping {
    SessionListener* sessions = nullptr;
    Appointer* appointer = nullptr;
    std::uint64_t last_request = 0;
    base::Instant last_now;
    model::LogIndex told_applied;  // by the last Applied event
    std::map<protocol::RequestId, OnDone> requests;
    std::vector<ProtocolTimer> timers;  // by TimerId
    std::unique_ptr<port::Timer> disk_full_timer;
    std::shared_ptr<const model::Configuration> applied_configuration;
  } housekeeping_;
};

}  // namespace ostraka::replica
