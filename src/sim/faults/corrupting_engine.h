// A storage engine wrapper that simulates data corruption. Once triggered, half of the keys then in
// the `data` family are unreadable, across restarts, until all data is replaced.
//
// Threads: none; the simulator has one.
#pragma once

#include "port/engine.h"

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace ostraka::sim::internal {

// Part of the disk's state, so it survives process restarts.
struct EngineCorruption {
  bool spoiled = false;
  bool found = false;  // this process has hit the damage, so the engine reports it
  std::optional<std::set<std::string, std::less<>>> keys = {};  // chosen at the first access
};

[[nodiscard]] std::unique_ptr<port::Engine> make_corrupting_engine(
    std::unique_ptr<port::Engine> engine, std::shared_ptr<EngineCorruption> rot);

}  // namespace ostraka::sim::internal
