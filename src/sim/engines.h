// The replication engines that the simulator can run.
//
// To add an engine, add a line to engines.cc. Threads: none; constants.
#pragma once

#include "protocol/core/invariants/engine_probe.h"

#include <cstdint>
#include <span>
#include <string_view>

namespace ostraka::sim {

struct EngineEntry {
  const protocol::EngineProbe* probe = nullptr;
  // Converts a term to a number of election rounds. Null: the term is that number.
  std::uint64_t (*round_of)(model::Term) = nullptr;
};

// In the order of their stored numbers, which start at 1.
[[nodiscard]] std::span<const EngineEntry> engines();
// Looks an engine up by its command-line name; null if unknown.
[[nodiscard]] const protocol::EngineProbe* engine_named(std::string_view name);
[[nodiscard]] std::uint64_t round_of(const protocol::EngineProbe& engine, model::Term term);
[[nodiscard]] const protocol::EngineProbe& default_engine();

}  // namespace ostraka::sim
