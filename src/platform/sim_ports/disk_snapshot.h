// Copies a simulated disk, as an atomic snapshot of a volume would. Threads: one.
#pragma once

#include "base/assert.h"
#include "platform/sim_ports/sim_disk.h"

#include <memory>
#include <string>
#include <utility>

namespace ostraka::sim_ports {

// Everything on the copy is durable.
[[nodiscard]] inline std::unique_ptr<SimDisk> copy_disk(const SimDisk& disk) {
  auto copy = std::make_unique<SimDisk>();
  const auto files = copy->open_process();
  for (const std::string& path : disk.paths()) {
    std::string parent = ".";
    for (auto end = path.find('/'); end != std::string::npos; end = path.find('/', end + 1)) {
      const bool is_made = files->make_directory(path.substr(0, end)).has_value() &&
                           files->sync_directory(parent).has_value();
      OSTRAKA_ASSERT(is_made, "a new disk has no faults");
      parent = path.substr(0, end);
    }
    if (auto contents = disk.contents(path); contents.has_value()) {
      copy->set_contents(path, *std::move(contents));
    }
  }
  return copy;
}

}  // namespace ostraka::sim_ports
