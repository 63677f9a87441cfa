// The workload interface: what clients do during a run, and how their histories are checked.
//
// Every operation has a unique value. Its outcome is ok, failed (definitely not executed) or
// unknown. A scenario creates a workload with "workload NAME key=value …". Threads: one.
#pragma once

#include "base/result.h"
#include "sim/world.h"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::sim {

using Parameters = std::map<std::string, std::string>;

// An operation that a schedule requests from a client at a specific node.
enum class OrderKind : std::uint8_t { write, remove, read, read_follower };
// The state of a client's last requested operation.
enum class OrderState : std::uint8_t { none, open, ok, failed, unknown };

class Workload {
 public:
  Workload() = default;
  Workload(const Workload&) = delete;
  Workload& operator=(const Workload&) = delete;
  virtual ~Workload() = default;
  virtual void start() = 0;
  // Starts no new operations; running operations finish.
  virtual void stop() = 0;
  // Starts the final reads after the quiet period. The runner gives them time to finish.
  virtual void read_final_state() {}
  // Clients count from 1. Returns false if the workload takes no requests or has no such client.
  virtual bool order(std::size_t /*client*/, OrderKind /*kind*/, const std::string& /*node*/) {
    return false;
  }
  [[nodiscard]] virtual OrderState order_state(std::size_t /*client*/) const {
    return OrderState::none;
  }
  // Returns the violation; empty if there is none.
  [[nodiscard]] virtual std::string judge() = 0;
  [[nodiscard]] virtual std::uint64_t operations_ok() const = 0;
  // Successful writes, which show that the cluster makes progress.
  [[nodiscard]] virtual std::uint64_t writes_ok() const { return operations_ok(); }
  [[nodiscard]] virtual std::uint64_t operations_open() const = 0;
  // Runs the world, after the faults have ended, until the workload no longer keeps the cluster
  // from serving the other workloads. Returns whether it had to wait.
  virtual bool settle() { return false; }
};

// docs/reference/simulator.md lists the workloads and their parameters. Errors: invalid_argument
// for an unknown name or parameter.
[[nodiscard]] base::Result<std::unique_ptr<Workload>> make_workload(World& world,
                                                                    const std::string& name,
                                                                    const Parameters& parameters);

// Returns an integer parameter or its default. Removes it, so that unknown parameters can be
// reported.
[[nodiscard]] std::int64_t take_number(Parameters& parameters, const std::string& name,
                                       std::int64_t otherwise);

}  // namespace ostraka::sim
