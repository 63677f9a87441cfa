// A whole simulated cluster: machines, network, faults, and the watchers that see all of it at
// once.
//
// Everything happens in one thread on virtual time. A run is fixed by (code, seed, scenario).
// Names: nodes are n1 … nN.
#pragma once

#include "base/plant_bug.h"
#include "base/prng.h"
#include "node/node.h"
#include "sim/invariants/protocol_observer.h"
#include "sim/invariants/stale_command_checker.h"
#include "sim/machine.h"
#include "sim/shard_inspector.h"
#include "sim_ports/sim_network.h"
#include "sim_ports/sim_scheduler.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::sim {

class Operator;

// A keyspace that is there before clients and faults come.
struct KeyspaceSpec {
  std::string name;
  std::uint32_t database = 0;
  std::string partition;                          // range, slots; ring: leaderless
  std::map<std::string, std::string> parameters;  // as `ostraka keyspace create` has them
};

struct WorldOptions {
  const protocol::EngineProbe* engine = nullptr;  // null = Raft
  std::uint32_t nodes = 3;
  std::uint32_t spares = 0;             // nodes behind those, which join as learners
  std::uint32_t joiners = 0;            // nodes behind the spares, absent until add_machine()
  std::uint32_t max_message_bytes = 0;  // of the protocol; 0 = the product's
  std::uint64_t max_epoch_entries = 0;  // the same
  std::uint64_t seed = 1;
  base::PlantedBug bug = base::PlantedBug::none;
  bool plant_later = false;  // the bug waits for plant()
  sim_ports::SimNetworkOptions network;
  // Each pair of nodes gets a one-way latency of up to this, for the whole run.
  base::Duration link_latency_max;
  // Shrunk knobs: tiny segments, frequent checkpoints, short logs.
  bool small_knobs = false;
  // A session that was idle for so long ends; zero = as shipped.
  base::Duration session_expiry;
  // An unanswered forwarded command is sent again after so long; zero = as shipped.
  base::Duration resend_after;
  // So many nodes, from n1 on, are of the next version: they announce it, and know one entry type
  // more, which has no effect.
  std::uint32_t next_version = 0;
  // So many nodes, from n1 on, begin with a program that knows only the first cluster version.
  std::uint32_t first_release = 0;
  // The cluster version is raised as soon as all know the next one; else never.
  bool raises_version = true;
  // False: each node follows its own clock wherever it goes.
  bool fences_clocks = true;
  // A silent node is given up after so long; zero = as shipped.
  base::Duration dead_after;
  // After so many entries a shard's leader asks for a hash of everybody's state; 0 = never.
  std::uint64_t compare_every = 0;
  // The nodes' own consistency checks run so often, and a mismatch fails the run; zero = never.
  base::Duration verify_every;
};

class World {
 public:
  explicit World(WorldOptions options);
  ~World();
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  // --- Time. ---
  void run_for(base::Duration span);
  [[nodiscard]] base::Instant now() const { return scheduler_.now(); }
  [[nodiscard]] sim_ports::SimScheduler& scheduler() { return scheduler_; }
  // From now on every event is told as one line: time in microseconds, owner, what.
  void trace(std::function<void(const std::string&)> line);
  // The run becomes a record of the laboratory; before the first start.
  void record(Recording& recording);
  [[nodiscard]] Recording* recording() { return recording_; }
  // A line of a trace that is no event of a process: a fault, a verdict.
  void note(const std::string& what);
  [[nodiscard]] sim_ports::SimFabric& fabric() { return fabric_; }
  [[nodiscard]] base::Prng& prng() { return prng_; }

  // --- Machines. ---
  [[nodiscard]] const std::vector<std::string>& names() const { return names_; }
  [[nodiscard]] Machine& machine(const std::string& name);
  [[nodiscard]] Machine& machine(model::NodeId id) { return *by_id_.at(id.value() - 1); }
  void start(const std::string& name);
  // As start(), and the caller judges a refusal: the machine is off then. Requires that it is off.
  [[nodiscard]] base::Status try_start(const std::string& name);
  void start_all();
  [[nodiscard]] bool is_next_version(const std::string& name) const;
  void crash(const std::string& name, CrashKind kind);
  // Power loss in place of the disk's `event`-th event from now (1 = the next).
  void lose_power_at_event(const std::string& name, std::uint64_t event);
  // Does `then` when the machine's process has had so many more events, of any kind.
  void after_events(const std::string& name, std::uint64_t events, std::function<void()> then);
  // Power loss, and the disk is replaced by an empty one.
  void wipe(const std::string& name);
  // Its process ends and is never started again, as a removed member's should.
  void retire(const std::string& name);
  // An absent machine is not part of the cluster: it has not joined yet, or it is gone for good.
  // Nothing starts it, and clients that prefer it go elsewhere.
  [[nodiscard]] bool is_absent(const std::string& name) const { return absent_.contains(name); }
  [[nodiscard]] std::vector<std::string> present() const;
  // Starts an absent machine, which joins through `member`.
  void add_machine(const std::string& name, const std::string& member);
  // Cuts its power, and makes it absent.
  void remove_machine(const std::string& name);
  void pause(const std::string& name, base::Duration span);
  // Cuts or heals every link between the two sets.
  void cut(const std::vector<std::string>& a, const std::vector<std::string>& b);
  void heal_all();
  // From its next start on it runs the first release, or today's program again.
  void choose_program(const std::string& name, bool first_release);
  // A fault of the machine that no other event shows, for the record.
  void report_fault(const std::string& name, const std::string& text);
  // As start_all(), but spares enter one after the other, so that n5 is node 5 to the cluster, too.
  void start_in_order();
  // Makes these keyspaces, and waits until they can be used.
  void create_keyspaces(const std::vector<KeyspaceSpec>& specs);
  // Who asks nodes for splits and the like.
  [[nodiscard]] Operator& admin_operator();
  [[nodiscard]] ShardInspector& shard_inspector() { return shard_inspector_; }
  // The running node that leads in the highest term; empty when there is none.
  [[nodiscard]] std::string leader();
  // Ends every fault: heals, restores clocks' rates and disks, upgrades who is of the first
  // release, restarts what is down.
  void end_faults();
  // A node that has refused to start or ended itself for a reason that the scenario allows stays
  // down.
  void allow_refusal(const std::string& name) { may_refuse_.insert(name); }
  [[nodiscard]] const std::map<std::string, std::string>& refusals() const { return refusals_; }

  // The run's planted bug, if any, is there from now on. Unwatched: see Observer::watch_sent().
  void plant(bool unwatched);

  // How many of this kind there were before.
  [[nodiscard]] std::uint32_t count_workload(const std::string& kind) { return workloads_[kind]++; }

  // --- Verdicts. ---
  void fail(std::string what);
  [[nodiscard]] const std::optional<std::string>& violation() const { return violation_; }
  [[nodiscard]] Observer& observer() { return observer_; }
  // Whether all running replicas have applied the same.
  [[nodiscard]] bool is_level();
  // Equal state at equal applied index on every running node; one leader; everybody caught up.
  void check_quiet_end();
  // A rare path was taken (coverage marks).
  void mark(const std::string& name) { ++marks_[name]; }
  [[nodiscard]] const std::map<std::string, std::uint64_t>& marks() const { return marks_; }

 private:
  [[nodiscard]] node::Options node_options(const std::string& name);
  void before_event(sim_ports::OwnerId owner, const char* what);
  void after_step();
  // What is planted while something of this node runs.
  [[nodiscard]] base::PlantedBug bug_of(const std::string& name) const;
  void start_later(const std::string& name);
  [[nodiscard]] std::string owner_name(sim_ports::OwnerId owner);
  void kill_doomed();
  void on_fatal(const std::string& machine, const base::Error& reason);
  void ask_for_hashes();
  void ask_for_hash(model::ShardId shard, const std::string& leading);
  void compare_hash(const std::string& machine, model::ShardId shard, model::LogIndex index,
                    std::uint64_t hash);

  WorldOptions options_;
  base::Prng prng_;
  sim_ports::SimScheduler scheduler_;
  sim_ports::SimFabric fabric_;
  const protocol::EngineProbe& engine_;
  Observer observer_;
  ShardInspector shard_inspector_{*this};
  StaleCommandChecker orders_{*this};
  std::vector<std::string> names_;
  std::map<std::string, std::unique_ptr<Machine>> machines_;
  std::vector<Machine*> by_id_;  // in the order of names_
  std::set<std::string> may_refuse_;
  std::set<std::string> absent_;
  std::map<std::string, std::string> joins_through_;  // of those that were brought in
  std::set<std::string> first_release_;               // whose program it is
  std::set<std::string> doomed_;                      // lose power at an event of their disk
  struct Countdown {
    std::string machine;
    std::uint64_t events = 0;
    std::function<void()> then;
  };
  std::vector<Countdown> countdowns_;
  std::map<std::string, std::string> refusals_;
  std::map<std::string, std::uint64_t> marks_;
  std::map<std::string, std::uint32_t> workloads_;
  std::map<model::ShardId, std::uint64_t> requested_at_;  // entries when hashes were asked for last
  // Of the state there, as told first.
  std::map<std::pair<model::ShardId, model::LogIndex>, std::uint64_t> hashes_;
  std::optional<std::string> violation_;
  std::function<void(const std::string&)> trace_;
  Recording* recording_ = nullptr;
  base::PlantedBug bug_ = base::PlantedBug::none;  // planted by now
  std::optional<base::PlantBug> planted_;
  std::unique_ptr<Operator> operator_;
};

}  // namespace ostraka::sim
