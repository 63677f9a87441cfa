// The engine of a machine whose files may rot: from a moment on half of the keys that the family
// `data` has then cannot be read, over restarts, until everything is replaced.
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

// Belongs to the disk: outlives the processes.
struct EngineCorruption {
  bool spoiled = false;
  bool found = false;  // by this process: the engine says so
  std::optional<std::set<std::string, std::less<>>> keys = {};  // chosen at the first access
};

[[nodiscard]] std::unique_ptr<port::Engine> make_corrupting_engine(
    std::unique_ptr<port::Engine> engine, std::shared_ptr<EngineCorruption> rot);

}  // namespace ostraka::sim::internal
