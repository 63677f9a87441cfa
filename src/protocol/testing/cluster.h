// A simulated cluster for engine tests: one engine's state machines with simulated network, disks
// and clocks. It runs on one thread in virtual time, is deterministic for a seed, and checks the
// engine's invariants after every step.
//
// The harness implements the driver's contract (src/replication/replica) for the engine in
// ClusterOptions::engine. An appended entry takes its payload from the first of these sources:
// - the proposal, if Effects::proposed names the entry's index;
// - the entry with the same index and term in the message being stepped;
// - the node's existing entry at that index (a value that is proposed again).
// An entry without a source is a violation ("DRIVER"), as is an Append that the engine's kind of
// log does not allow.
//
// A snapshot is metadata plus a hash, carried by SnapshotTransfer. Installing it clears the disk's
// log (for a slot engine only up to the snapshot) and keeps the hard state. compact() drops nothing
// after Protocol::trim_limit().
#pragma once

#include "base/prng.h"
#include "protocol/core/invariants/cluster_invariants.h"
#include "protocol/core/invariants/engine_probe.h"
#include "protocol/core/protocol.h"

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::protocol::testing {

struct ClusterOptions {
  const EngineProbe* engine = nullptr;  // required
  std::uint64_t seed = 1;
  std::uint32_t voters = 3;
  std::uint32_t spares = 0;  // nodes that run but belong to no configuration yet
  Settings settings;
  // If set, only deliver() moves messages. Otherwise they arrive after a random delay.
  bool manual_network = false;
  std::int64_t delay_min_us = 200;
  std::int64_t delay_max_us = 3000;
  std::int64_t disk_min_us = 100;
  std::int64_t disk_max_us = 2000;
  std::uint32_t loss_per_mille = 0;
  std::uint32_t duplicate_per_mille = 0;
  std::uint32_t drift_per_mille = 0;  // each clock's rate is off by up to this
};

[[nodiscard]] model::Configuration make_configuration(const std::vector<std::uint32_t>& voters,
                                                      const std::vector<std::uint32_t>& learners);

struct Packet {
  Message message;
  std::vector<std::uint64_t> payloads;  // parallel to message.entries
  std::int64_t at = 0;                  // true time of delivery
  std::uint64_t number = 0;
  bool held = false;
};

// A disk operation in flight.
struct DiskWrite {
  Append append;
  std::vector<std::uint64_t> payloads;
  std::optional<SnapshotMeta> snapshot;
  std::uint64_t snapshot_hash = 0;
  std::int64_t at = 0;
};

struct LogEntry {
  EntryMeta meta;
  std::uint64_t payload = 0;
};

struct Disk {
  HardState hard_state;
  SnapshotMeta snapshot;                    // where the log starts
  std::map<model::LogIndex, LogEntry> log;  // with gaps for a slot engine
  std::vector<ConfigurationAt> configurations;
  // The state machine's checkpoint.
  model::LogIndex checkpoint;
  std::uint64_t checkpoint_hash = 0;
  std::shared_ptr<const model::Configuration> checkpoint_configuration;
  model::Term checkpoint_term;
};

// The outcome of a request: failed, done, passed (a read) or appended (a proposal).
struct Answer {
  std::optional<base::ErrorCode> failed;
  model::NodeId leader_hint;
  model::LogIndex index;
  model::Term term;
};

struct SnapshotTransfer {
  model::NodeId from;
  model::NodeId to;
  model::Term leader_term;
  SnapshotMeta meta;
  std::uint64_t hash = 0;
  std::int64_t at = 0;
  bool lost = false;
};

// A request to the directory, or an update from the directory to a node.
struct DirectoryPacket {
  model::NodeId node;
  std::shared_ptr<const model::PrimaryConfig> primary_config;
  bool is_request = false;
  std::int64_t at = 0;
};

class Cluster {
 public:
  explicit Cluster(const ClusterOptions& options);

  struct Node {
    model::NodeId id;
    std::unique_ptr<Protocol> protocol;  // null when crashed
    Effects effects;
    Disk disk;
    std::deque<DiskWrite> writes;
    bool disk_held = false;
    std::vector<std::pair<AppendToken, Packet>> waiting;  // send_after_durable
    AppendToken durable;
    std::map<TimerId, base::Instant> timers;
    // The in-memory log: the payload of each index, like the driver's cache.
    std::map<model::LogIndex, std::uint64_t> payloads;
    model::LogIndex applied;
    std::uint64_t state_hash = 0;
    std::shared_ptr<const model::Configuration> configuration;  // at `applied`
    model::NodeId staged_from;
    model::LogIndex staged_index;
    std::uint64_t staged_hash = 0;
    std::int64_t clock_offset = 0;
    std::int64_t rate_per_mille = 1000;
    std::uint64_t starts = 0;
  };

  // The node's disk, for setting it up before start().
  Disk& disk_of(std::uint32_t node) { return node_of(node).disk; }
  void start();

  // Operations; they do nothing on a crashed node.
  // Requests return their number, for answer().
  std::uint64_t propose(std::uint32_t node, std::uint32_t bytes = 8);
  void campaign(std::uint32_t node);
  std::uint64_t read(std::uint32_t node);
  std::uint64_t transfer(std::uint32_t from, std::uint32_t to);
  std::uint64_t change(std::uint32_t node, const model::Configuration& target, bool joint);
  void step_down(std::uint32_t node);
  void disk_space(std::uint32_t node, bool full, bool unfit = false);
  void unreachable(std::uint32_t node, std::uint32_t peer);
  void crash(std::uint32_t node);  // loses the writes in flight, except for a random prefix
  void restart(std::uint32_t node);
  void compact(std::uint32_t node, std::uint64_t keep);

  // The network.
  void cut(std::uint32_t from, std::uint32_t to) { partitions_.insert({from, to}); }
  void mend(std::uint32_t from, std::uint32_t to) { partitions_.erase({from, to}); }
  void heal() { partitions_.clear(); }
  void hold(std::uint32_t from, std::uint32_t to, std::uint8_t kind);  // 0 = any
  void release();
  std::size_t drop(std::uint32_t from, std::uint32_t to, std::uint8_t kind);
  void deliver();  // runs all messages and disk writes that are not held; no time passes
  std::size_t deliver(std::uint32_t from, std::uint32_t to, std::uint8_t kind);
  // Access to the messages in flight, including held messages, by position.
  [[nodiscard]] std::size_t packets() const { return packets_.size(); }
  void deliver_at(std::size_t place, bool keep_a_replica);
  void drop_at(std::size_t place);

  // The directory, for primary-backup engines (cluster_directory.cc). It is as slow and lossy as
  // the network. A node that is partitioned from all other nodes cannot reach it.
  void set_directory(bool answers) { directory_answers_ = answers; }
  // Sets the keyspace's rules, and offers them to this node.
  void want_rules(std::uint32_t node, const model::Replication& rules);
  // As TimerFired::may_pause_heartbeats, for all nodes.
  void allow_pauses(bool allows) { allows_pauses_ = allows; }
  [[nodiscard]] const model::PrimaryConfig& primary_config() const {
    return *primary_configs_.back();
  }

  // Time.
  void run_for(std::int64_t microseconds);
  [[nodiscard]] std::int64_t true_time() const { return time_ns_; }

  // Results.
  [[nodiscard]] std::optional<std::string> violation() const { return violation_; }
  [[nodiscard]] Node& node_of(std::uint32_t node) { return nodes_[node - 1]; }
  [[nodiscard]] Protocol* protocol_of(std::uint32_t node) { return node_of(node).protocol.get(); }
  [[nodiscard]] std::uint32_t size() const { return static_cast<std::uint32_t>(nodes_.size()); }
  // The leader of the highest term, 0 = none.
  [[nodiscard]] std::uint32_t leader();
  [[nodiscard]] bool lease_of(std::uint32_t node);
  [[nodiscard]] const EngineProbe& engine() const { return *options_.engine; }
  [[nodiscard]] std::vector<std::string>& log() { return log_; }
  void enable_log() { logging_ = true; }
  void say(std::string line);
  // Null while the request is pending.
  [[nodiscard]] const Answer* answer(std::uint64_t request) const;
  [[nodiscard]] std::uint64_t open_reads() const { return open_reads_.size(); }

  struct Counters {
    std::uint64_t reads_done = 0;
    std::uint64_t reads_failed = 0;
    std::uint64_t lease_reads = 0;
    std::uint64_t proposals = 0;
    std::uint64_t changes = 0;
    std::uint64_t transfers = 0;
    std::uint64_t elections = 0;
    std::uint64_t snapshots = 0;
    std::uint64_t steps = 0;
    std::uint64_t tail_reads = 0;
    std::uint64_t diverged = 0;  // replicas that were replaced because they diverged
    Counters& operator+=(const Counters& other);
  };
  [[nodiscard]] const Counters& counters() const { return counters_; }

 private:
  [[nodiscard]] base::Instant local(const Node& node) const;
  [[nodiscard]] std::int64_t true_time_of(const Node& node, base::Instant local) const;
  [[nodiscard]] Recovered recovered(const Node& node) const;
  void boot(Node& node);
  void step(Node& node, EventBody body);
  void take_effects(Node& node);
  void take_append(Node& node);
  [[nodiscard]] std::optional<std::uint64_t> payload_of(const Node& node,
                                                        const EntryMeta& entry) const;
  void take_answers(Node& node);
  void take_snapshots(Node& node);
  void apply(Node& node);
  void send(Node& node, Packet packet);
  void post(Packet packet);
  void route(Packet packet);
  // `packet` must not be an element of packets_: a step may add packets and so move them.
  void arrive(const Packet& packet);
  void finish_write(Node& node);
  void write_to_disk(Node& node, const DiskWrite& write);
  bool deliver_one();
  [[nodiscard]] std::int64_t next_time() const;
  void run_one();
  void finish_transfer(const SnapshotTransfer& transfer);
  void sample_leases();
  void found_directory();
  void ask_directory(const Node& node);
  void send_primary_config(const Node& node, std::size_t place, std::int64_t delay_max_us);
  [[nodiscard]] bool reaches_directory(model::NodeId node) const;
  [[nodiscard]] bool run_directory();
  void replace_diverged();
  [[nodiscard]] std::int64_t delay(std::int64_t low_us, std::int64_t high_us);

  ClusterOptions options_;
  base::Prng prng_;
  std::int64_t time_ns_ = 1'000'000'000;
  std::vector<Node> nodes_;
  std::vector<Packet> packets_;
  std::vector<SnapshotTransfer> transfers_;
  // Every configuration that was recorded.
  std::vector<std::shared_ptr<const model::PrimaryConfig>> primary_configs_;
  std::vector<DirectoryPacket> directory_packets_;
  model::Replication wanted_rules_;
  bool directory_answers_ = true;
  bool allows_pauses_ = false;
  std::set<std::pair<std::uint32_t, std::uint32_t>> partitions_;
  std::vector<std::pair<std::pair<std::uint32_t, std::uint32_t>, std::uint8_t>> holds_;
  std::unique_ptr<ClusterInvariants> invariants_;
  std::optional<std::string> violation_;
  // request -> (true time of the request, node)
  std::map<std::uint64_t, std::pair<std::int64_t, model::NodeId>> open_reads_;
  std::uint64_t number_ = 0;
  const Packet* incoming_ = nullptr;  // being stepped
  std::uint64_t value_ = 0;           // of the proposal being stepped
  std::map<std::uint64_t, Answer> answers_;
  Counters counters_;
  bool logging_ = false;
  std::vector<std::string> log_;
};

}  // namespace ostraka::protocol::testing
