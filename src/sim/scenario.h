// A scenario describes a simulator run: the cluster, the workloads, the faults and the expected
// results. This file parses the text format, which docs/reference/simulator.md specifies:
//
//   title Followers crash under load     # '#' begins a comment
//   nodes 3
//   workload registers clients=5
//   at 2000 crash follower power
//   random 1000 20000 every 700 crash,pause,cut
//   run 25000
//   quiet 30000
//   planted raft:vote_twice 200
//
// `step` lines are parsed by schedule/step.h. A `swarm` line is expanded by swarm/draw.h.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "protocol/core/invariants/engine_probe.h"
#include "sim/schedule/step.h"
#include "sim/workloads/workload.h"
#include "sim/world.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::sim {

struct FaultAction {
  base::Duration at;
  std::vector<std::string> words;  // the fault and its arguments
  std::uint32_t line = 0;
};

struct RandomFaults {
  base::Duration from;
  base::Duration until;
  base::Duration every;
  std::vector<std::string> kinds;
};

// Every ordered pair of fault kinds at every position. The seed selects one combination, so count()
// consecutive seeds cover each combination exactly once.
struct FaultPairs {
  static constexpr std::uint64_t kPositions = 9;
  base::Duration from;  // position 0
  base::Duration step;  // between positions
  base::Duration gap;   // between the two faults
  std::vector<std::string> kinds;

  [[nodiscard]] std::uint64_t count() const { return kinds.size() * kinds.size() * kPositions; }
};

// Each step partitions links of a random minority and leaves a majority connected. The majority
// must have a leader within `settle`. Until the next step, the leader and all terms must stay
// unchanged and writes must be acknowledged.
struct Topologies {
  base::Duration from;
  base::Duration until;  // no step begins at or after it
  base::Duration every;  // zero disables topologies
  base::Duration settle;
};

struct WorkloadSpec {
  std::string name;
  Parameters parameters;
};

struct BugToCatch {
  std::string name;         // FAMILY:NAME, see base/planted_bug.h
  std::uint32_t seeds = 0;  // must be caught within this many seeds
  std::uint64_t first = 1;  // the first of those seeds
};

enum class Knobs : std::uint8_t { normal, small, by_seed };

struct Scenario {
  std::string name;
  std::string title;
  // Null: any engine that has the required capabilities.
  const protocol::EngineProbe* engine = nullptr;
  protocol::Capabilities needs;
  std::uint32_t nodes = 3;
  Knobs knobs = Knobs::by_seed;
  Parameters network;
  std::vector<KeyspaceSpec> keyspaces;
  std::vector<WorkloadSpec> workloads;
  std::vector<FaultAction> actions;
  std::vector<Step> steps;
  std::uint32_t spares = 0;
  std::uint32_t joiners = 0;
  bool is_swarm = false;
  RandomFaults admin_commands;
  std::uint32_t max_message_bytes = 0;
  std::uint64_t max_epoch_entries = 0;
  std::vector<RandomFaults> random;
  FaultPairs pairs;
  Topologies topologies;
  Parameters options;
  std::optional<std::uint64_t> elections_max;
  std::optional<std::uint64_t> resent_bytes_max;
  base::Duration run = base::Duration::seconds(20);
  base::Duration quiet = base::Duration::seconds(30);
  std::vector<std::string> may_refuse;
  std::vector<std::pair<std::string, std::string>> must_refuse;  // node, part of the reason
  std::vector<std::string> marks;
  std::vector<BugToCatch> bugs;
};

// Errors: invalid_argument with the line number and what is wrong.
[[nodiscard]] base::Result<Scenario> parse_scenario(const std::string& name, std::string_view text);

// Why the scenario does not run under this engine; empty when it does.
[[nodiscard]] std::string why_not_under(const Scenario& scenario,
                                        const protocol::EngineProbe& engine);

// The built-in scenarios as (name, text), sorted by name.
[[nodiscard]] const std::vector<std::pair<std::string, std::string_view>>& builtin_scenarios();

}  // namespace ostraka::sim
