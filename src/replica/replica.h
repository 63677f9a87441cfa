// The driver of one shard's replica: between a deterministic protocol, the durable log, the peers,
// and the state machine. Knows protocol::Protocol only, no engine in particular.
//
// It feeds one event at a time, carries out the effects in the order that durability demands (a
// message of send_after_durable leaves after its append is on stable storage), attaches payloads,
// applies what is committed, batches what clients propose in one turn into one log entry per
// session, and serves reads. docs/design/0002-replica-driver.md has the reasoning.
//
// Threads: one reactor; every method on it, except that nothing may call into the replica after
// destruction. Ownership: owns protocol and state machine; the rest must outlive it.
// Destruction at any time (a crash in the simulator): completes no read and calls nobody.
#pragma once

#include "base/budget.h"
#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "codec/log/entry.h"
#include "kv/state_machine.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "model/membership.h"
#include "port/executor.h"
#include "port/log_store.h"
#include "port/script.h"
#include "protocol/core/protocol.h"
#include "replica/clock/node_clocks.h"
#include "replica/listener.h"
#include "replica/options.h"
#include "replica/quiescence/active_shards.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

namespace ostraka::replica {

class ClockFence;
class NodeLeases;
class NodePromises;

enum class ReadKind : std::uint8_t {
  linearizable,  // leader (lease, else a read barrier) or a chain's tail; elsewhere not_leader
  // any replica: provably not staler than max_staleness (0 = linearizable on a follower)
  bounded_staleness,
  stale,  // any replica: whatever is applied, at once
};

// A read in flight. The caller owns it and keeps it until complete() or cancel_read().
class Read {
 public:
  Read() = default;
  Read(const Read&) = delete;
  Read& operator=(const Read&) = delete;
  virtual ~Read() = default;

  base::Buffer command;  // encoded, read-only
  ReadKind kind = ReadKind::linearizable;
  bool checks_intents = false;  // though it is `stale`: refused where a transaction has staged
  base::Duration max_staleness;

  // Called exactly once unless cancelled, possibly from within read(). The results are valid during
  // the call only. Errors: not_leader, no_leader, no_quorum, too_stale, busy, malformed, io_error.
  virtual void complete(const base::Result<base::ByteView>& results) = 0;

  // Used by the replica.
  struct Link {
    model::LogIndex wait_for;
    base::WallTime log_time;  // by which it is judged; none until a key has a deadline
    base::Instant received;
    std::uint64_t ticket = 0;
  } link;
};

// A place in the log.
struct LogPosition {
  model::LogIndex index;
  model::Term term;
};

struct Parts {
  model::ShardId shard;
  model::NodeId self;
  port::Executor& executor;
  port::LogStore& log;
  Peers& peers;
  Host& host;
  std::unique_ptr<protocol::Protocol> protocol;
  std::unique_ptr<kv::StateMachine> state_machine;
  // What `protocol` was built from: the hard state, and the entries that are not applied yet (first
  // content of the log cache).
  protocol::HardState hard_state;
  std::vector<port::LogEntry> recovered_entries;
  // Written before anything else: the log starts behind this place (it did not match the state);
  // or the first write of a new log.
  std::optional<LogPosition> reset_log;
  std::optional<port::LogWrite> first_write;
  port::ScriptRunner* scripts = nullptr;  // without one they are refused: unsupported
  // Of all shards of a node, beside the bounds in Options; null: these alone.
  base::Budget* proposal_budget = nullptr;
  base::Budget* log_cache_budget = nullptr;
  // It was here before a restart: it wakes when it is told to, or somebody wants it. Only with
  // Options::quiesce_after.
  bool starts_quiesced = false;
  // Of all shards of a node; null: this one's own.
  NodeClocks* node_clocks = nullptr;
  ActiveShards* unquiesced = nullptr;
  // Both or none; without them each read wakes a shard. `peers` is `promises` then.
  NodePromises* promises = nullptr;
  NodeLeases* leases = nullptr;
  // Null: a shard with one voter follows the clock of its node wherever it goes.
  ClockFence* fence = nullptr;
};

// What this node found out about another's monotonic clock.
struct PeerClock {
  model::NodeId id;
  bool differs = false;                // by more than the lease allows for
  std::int64_t parts_per_million = 0;  // how much faster it runs, as measured last
};

struct Status {
  protocol::ProtocolStatus protocol;
  model::LogIndex applied;
  model::Term applied_term;
  base::WallTime log_time;
  base::Duration log_time_ahead;  // of this node's wall clock; below zero: behind it
  bool leads = false;
  bool lease_valid = false;  // serves linearizable reads without a message now
  bool disk_full = false;
  bool quiesced = false;
  LeaderHealth leader_health;
  std::vector<PeerClock> clocks;  // of the voters that tell theirs
  std::optional<base::Error> stopped;
  std::size_t proposal_bytes = 0;   // accepted, not applied
  std::size_t log_cache_bytes = 0;  // payloads in memory
};

// Counters since the start of the replica.
struct Counters {
  std::uint64_t commands = 0;  // accepted
  std::uint64_t entries_proposed = 0;
  std::uint64_t entries_applied = 0;
  std::uint64_t appends = 0;
  std::uint64_t messages_sent = 0;
  std::uint64_t messages_dropped = 0;
  std::uint64_t messages_refused = 0;  // received; no correct peer sends them
  std::uint64_t quiesce_count = 0;     // times that it fell asleep
  std::uint64_t log_reads = 0;         // entries that were not in the log cache
  std::uint64_t lease_reads = 0;
  std::uint64_t quiesced_reads = 0;  // of those, by the leases of nodes
  std::uint64_t barrier_reads = 0;
  std::uint64_t local_reads = 0;    // stale and bounded staleness
  std::uint64_t expiry_reads = 0;   // waited for the log to end a key whose time was just over
  std::uint64_t refused = 0;        // busy, disk_full, not_leader
  std::uint64_t handed_over = 0;    // times that leadership was offered to a fitter node
  std::uint64_t scripts = 0;        // run here, some of them more than once
  std::uint64_t scripts_ended = 0;  // before their end
};

// Of a file system: `low`, what is left is kept for elections, checkpoints, the state machine's own
// files, and removals; `out`, not for removals any more.
enum class Space : std::uint8_t { enough, low, out };

class Replica final {
 public:
  using OnDone = std::move_only_function<void(base::Status)>;

  Replica(Parts parts, const Options& options);
  ~Replica();
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  // Attaches to the log and gives the protocol its first event. Once, before anything else; the
  // log store is told of appends under cookies from 1.
  void start();
  // Who owns sessions; null = nobody. May be set before or after start().
  void set_sessions(SessionListener* sessions);
  // Gives up leadership, refuses new work (shutting_down), completes waiting reads and requests.
  void stop();

  // --- Writes (leader). ---
  // Accepts encoded commands with the serials first_serial, first_serial + 1, …; all that one turn
  // brings becomes one log entry a session. Results come through SessionListener::on_result.
  // `acknowledged`: results up to here have arrived at the owner.
  // Errors (nothing was accepted): not_leader, no_leader (also while a new leader's log time is not
  // settled: one round trip to a quorum), busy, disk_full, sequence_gap (a serial
  // between the highest proposed under this leadership and first_serial is missing), too_large,
  // shutting_down.
  [[nodiscard]] base::Status submit_commands(model::SessionId session, model::Serial first_serial,
                                             model::Serial acknowledged,
                                             std::span<const base::ByteView> commands);
  // Puts a registration into the log; answered by on_result with serial 0.
  [[nodiscard]] base::Status register_session(model::SessionId session);
  // Another node has just been asked for a command: what was submitted in this turn may wait for
  // it, where that saves a write to the disks.
  void expect_command();
  // Ends the script that is running now, if one is. It has done nothing then, however much it had
  // written: the log knows nothing of it yet.
  bool kill_script();
  // Every replica hashes its state at the index of the entry and tells its host.
  [[nodiscard]] base::Status request_state_hash();
  // Proposes a consistency check (kv/checksum.h). Errors: as above; unsupported below version 4.
  [[nodiscard]] base::Status request_checksums(std::uint64_t check);
  // Puts the entry into the log from which on the cluster is at `version`. Only when every member
  // knows it: the others stop at the entry.
  [[nodiscard]] base::Status raise_cluster_version(model::ClusterVersion version);

  // Puts the entry into the log that makes the upper part of a piece a shard of its own.
  // Host::on_split() tells on every replica when it is there; nothing happens when the position is
  // not inside the shard any more, or `epoch` is not that of the shard's bounds (0: whichever).
  [[nodiscard]] base::Status split(model::ShardId child, base::ByteView at,
                                   model::Epoch epoch = {});
  // Puts a step of the merging of two shards into the log (docs/design/0009-shards.md).
  [[nodiscard]] base::Status merge(const codec::ShardMerge& step);

  // --- Reads. ---
  void read(Read& read);
  // Forgets it; complete() will not be called. Harmless when it is not waiting.
  void cancel_read(Read& read);

  // --- Administration (leader). At most a few in flight. ---
  void transfer_leadership(model::NodeId to, OnDone on_done);
  // See replica/membership_target.h for targets. `joint`: by joint consensus.
  void change_membership(std::shared_ptr<const model::Configuration> target, bool joint,
                         OnDone on_done);
  void campaign();
  void step_down();
  // Of a shard that is appointed: what the directory says, and whom to ask for changes from now on.
  void set_primary_config(const std::shared_ptr<const model::PrimaryConfig>& primary_config,
                          PrimaryConfigAuthority& config_authority);

  // --- From the peers. ---
  // Fills message.configurations from the payloads. One payload per entry.
  void on_message(protocol::Message& message, std::span<const base::Buffer> payloads);
  void on_read_index_request(model::NodeId from, base::ByteView body);
  void on_read_index_reply(model::NodeId from, base::ByteView body);
  void on_peer_unreachable(model::NodeId peer);

  // --- From the store. ---
  void snapshot_sent(model::NodeId to, model::LogIndex index, bool ok);
  void snapshot_received(model::NodeId from, model::Term leader_term,
                         const protocol::SnapshotMeta& meta);
  // The engine holds the snapshot durably; the state machine was reloaded. The replica resets the
  // log behind it (durably) and then tells the protocol.
  void snapshot_installed(const protocol::SnapshotMeta& meta);
  // The checkpoint covers `upto` and nobody needs the entries up to there: drops them from the log.
  void compact_log(model::LogIndex upto);
  // The replica cannot go on here (a failed ingest): refuses everything from now on.
  void fail(base::Error reason);
  // Hands what was applied to the engine, before a flush or a snapshot of it. Returns what the
  // engine holds: less than applied() when it takes no writes, or a snapshot is being installed.
  model::LogIndex write_out();
  // Loads the state from an engine that was reopened or replaced, and replays the log from there.
  // False: the engine does not answer yet; call again later. Nothing is applied until then.
  [[nodiscard]] bool reload_state();
  // Nothing is applied or written out until reload_state(): the state in the engine is replaced.
  void pause_apply();
  // How much the file system has left. Not enough: proposals are refused with disk_full.
  void set_space(Space space);
  // While the engine holds damaged data, this node leads and answers from its own replica only if
  // no other can. After a repair, reload_state() comes first.
  void set_damaged(bool damaged);
  // The state differs from that of the other replicas. While true, nothing is applied, reads and
  // writes are refused, and leadership is handed over; the replica still stores entries and votes.
  // Not from within apply.
  void set_diverged(bool diverged);
  // Engine back-pressure: refuse proposals with busy while true.
  void set_write_stalled(bool stalled);
  // A replica that sleeps (Options::quiesce_after) hears of lost nodes by the store alone. Whether
  // it has to wake because `node` is silent now (Host::is_silent), or is there again. No node:
  // because it sleeps since its start and has not heard who leads.
  [[nodiscard]] bool is_woken_by(model::NodeId node) const;
  // Does nothing when it is awake.
  void wake();

  // --- What there is. ---
  [[nodiscard]] bool leads() const;
  [[nodiscard]] model::NodeId leader() const;  // none when unknown
  [[nodiscard]] model::LogIndex applied() const;
  // The highest applied here. A version's formats are proposed, written and sent only from then on.
  [[nodiscard]] model::ClusterVersion cluster_version() const;
  [[nodiscard]] bool quiesced() const;
  [[nodiscard]] bool disk_full() const;  // the log, the engine or the file system, nearly or quite
  [[nodiscard]] Status status() const;
  [[nodiscard]] const Counters& counters() const;
  [[nodiscard]] const protocol::Protocol& protocol() const;
  [[nodiscard]] kv::StateMachine& state_machine();
  // The clock that deadlines of keys are computed from: near the wall clock, never before the log
  // time seen here, never far ahead of it.
  [[nodiscard]] base::WallTime log_time_now() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace ostraka::replica
