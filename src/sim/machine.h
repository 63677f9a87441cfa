// A simulated machine: clocks and a disk that survive crashes, and at most one node process.
#pragma once

#include "base/prng.h"
#include "codec/command/operation.h"
#include "node/node.h"
#include "platform/sim_ports/sim_disk.h"
#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_network.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::sim {

namespace internal {
struct EngineCorruption;
}

enum class CrashKind : std::uint8_t { process, power };

// Called when the process stops itself (failed sync, corrupt log, rejected identity).
using OnFatal = std::function<void(const std::string& machine, const base::Error& reason)>;
// Called with a replica's state hash when it applies an entry that requests the hash.
using OnStateHash =
    std::function<void(const std::string& machine, model::ShardId, model::LogIndex, std::uint64_t)>;

class Machine {
 public:
  using OnResults = std::move_only_function<void(const base::Result<std::string>&)>;

  Machine(sim_ports::SimScheduler& scheduler, sim_ports::SimFabric& fabric, std::string name,
          std::uint64_t seed, std::uint32_t reactors = 1);
  ~Machine();
  Machine(const Machine&) = delete;
  Machine& operator=(const Machine&) = delete;

  // Starts a process with these options (seed and addresses are filled in). Errors as Node::start.
  [[nodiscard]] base::Status start(node::Options options, OnFatal on_fatal,
                                   OnStateHash on_state_hash);
  // For later processes; see WorldOptions::cached_keys.
  void set_cached_keys(std::size_t keys) { cached_keys_ = keys; }
  void set_stores(tables::OpenStore open_store) { open_store_ = std::move(open_store); }
  void crash(CrashKind kind);
  // Replaces the disk with an empty disk.
  void wipe();
  // Corrupts the stored data until it is replaced. A running process detects the corruption
  // immediately, as a compaction would; a later process detects it on a read.
  void spoil();
  [[nodiscard]] bool is_invalidated() const;

  // An earlier copy of the disk; may be null.
  [[nodiscard]] std::unique_ptr<sim_ports::SimDisk>& snapshot() { return snapshot_; }
  // Moves the snapshot to a machine on `host`, which replaces the previous such machine. It has no
  // clients and no object store. On this machine's own host, it lasts until the next start().
  [[nodiscard]] std::weak_ptr<Machine> make_copy(const std::string& host);

  // Submits an internal command directly to the node's router. The callback runs in a world event,
  // with an error if the process is down or dies.
  void ask(codec::CommandBuilder command, OnResults on_results);

  [[nodiscard]] bool is_running() const { return process_ != nullptr; }
  [[nodiscard]] node::Node* node();
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] sim_ports::SimClock& clock() { return clock_; }
  [[nodiscard]] sim_ports::SimDisk& disk() { return *disk_; }
  [[nodiscard]] sim_ports::OwnerId owner() const;
  [[nodiscard]] base::Instant local_now() const { return clock_.local(scheduler_.now()); }
  [[nodiscard]] const std::vector<std::string>& log_lines() const { return log_lines_; }

 private:
  struct Process;
  sim_ports::SimScheduler& scheduler_;
  sim_ports::SimFabric& fabric_;
  std::string name_;
  base::Prng prng_;
  std::uint32_t reactors_;
  std::size_t cached_keys_ = 0;
  tables::OpenStore open_store_;
  sim_ports::SimClock clock_;
  std::unique_ptr<sim_ports::SimDisk> disk_;
  std::unique_ptr<sim_ports::SimDisk> snapshot_;
  std::shared_ptr<Machine> copy_;
  std::string original_;  // empty unless this machine is a copy
  std::shared_ptr<internal::EngineCorruption> rot_;
  std::unique_ptr<Process> process_;
  std::vector<std::string> log_lines_;  // bounded
};

}  // namespace ostraka::sim
