// Runs one scenario with one seed and reports the result.
#pragma once

#include "base/planted_bug.h"
#include "base/result.h"
#include "sim/lessons/recording.h"
#include "sim/scenario.h"
#include "sim/world.h"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace ostraka::sim {

struct RunOptions {
  std::uint64_t seed = 1;
  // Seeds other than 1 also jitter the times of the schedule by up to half, and add late packets.
  bool jitter = false;
  base::PlantedBug bug = base::PlantedBug::none;
  // Null: the scenario's engine, else the planted bug's engine, else Raft.
  const protocol::EngineProbe* engine = nullptr;
  std::uint32_t reactors = 0;  // of each node; 0: as the scenario says
  // When set: one line for every event (World::trace).
  std::function<void(const std::string&)> trace = {};
  // When set: RunResult::record is this part of the run.
  std::optional<Recording::Window> window = {};
};

struct RunResult {
  std::string violation;  // empty if the run passed
  std::uint64_t trace_hash = 0;
  std::uint64_t steps = 0;
  std::uint64_t operations_ok = 0;
  std::uint64_t elections = 0;
  double simulated_seconds = 0;
  std::map<std::string, std::uint64_t> marks;
  std::string drawn;                       // the scenario generated from a swarm seed
  std::string log;                         // the nodes' logs, if the run failed
  std::optional<lab::Record> record = {};  // `command` is not filled in
};

[[nodiscard]] const protocol::EngineProbe& engine_of(const Scenario& scenario,
                                                     const RunOptions& options);

// Errors: invalid_argument when the scenario names something unknown, or does not run under the
// engine.
[[nodiscard]] base::Result<RunResult> run_scenario(const Scenario& scenario,
                                                   const RunOptions& options);

}  // namespace ostraka::sim
