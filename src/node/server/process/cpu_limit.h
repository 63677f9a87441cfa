// Detects how many cores the process may use, and derives `--reactors auto` from that.
//
// Blocking: reads small files.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

namespace ostraka::server {

// The lowest CPU quota of the process's cgroups, rounded down to whole cores. `root` is as for
// cgroup_folders().
[[nodiscard]] std::optional<std::size_t> cgroup_core_limit(const std::string& root);
// The lower of that quota and the cores in the process's affinity mask.
[[nodiscard]] std::size_t find_core_limit();
[[nodiscard]] std::size_t reactors_for(std::size_t cores);

}  // namespace ostraka::server
