// Runs an engine under a random fault schedule, determined by a seed.
#pragma once

#include "base/plant_bug.h"
#include "protocol/testing/cluster.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ostraka::protocol::testing {

// In the seeds from here to kFirstPauseSeed, the rules of a primary-backup shard change at random.
inline constexpr std::uint64_t kFirstRulesSeed = 250'000'000;
// In the seeds from here to kFirstMoveSeed, leaders may pause their heartbeats at random times.
inline constexpr std::uint64_t kFirstPauseSeed = 500'000'000;
// The seeds from here on concentrate on interrupted changes of the voters. They require an engine
// with snapshots and joint changes.
inline constexpr std::uint64_t kFirstMoveSeed = 1'000'000'000;

struct RunResult {
  std::optional<std::string> violation;
  Cluster::Counters counters;
  std::uint64_t hash = 0;  // of the final states
};

// Injects faults, then heals everything: a leader must emerge, a write must commit and all voters
// must agree. Uses only the engine's capabilities. `verbose` prints the event log.
[[nodiscard]] RunResult random_run(const EngineProbe& engine, std::uint64_t seed,
                                   bool verbose = false);

// Runs seeds 1 to `seeds` and sums the counters. Stops at the first violation and names its seed.
[[nodiscard]] RunResult random_runs(const EngineProbe& engine, std::uint64_t seeds);

struct Caught {
  std::uint64_t seed = 0;
  std::string violation;
};

// The first of `seeds_max` seeds at which the invariants catch this planted bug.
[[nodiscard]] std::optional<Caught> catch_bug(const EngineProbe& engine, std::string_view name,
                                              std::uint64_t seeds_max);

// Looks up a planted bug of the engine by name, such as "vote_twice". The bug must exist.
[[nodiscard]] base::PlantedBug bug_named(const EngineProbe& engine, std::string_view name);

// Reads an optional number from an environment variable.
[[nodiscard]] std::optional<std::uint64_t> wanted_number(const char* variable);

}  // namespace ostraka::protocol::testing
