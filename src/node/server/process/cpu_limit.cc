#include "node/server/process/cpu_limit.h"

#include "node/server/process/cgroup.h"

#include <sched.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <thread>

namespace ostraka::server {

// Without a quota, version 2 has "max" and version 1 has -1.
std::optional<std::size_t> cgroup_core_limit(const std::string& root) {
  std::optional<std::size_t> lowest;
  for (const std::filesystem::path& folder : cgroup_folders(root, "cpu")) {
    std::int64_t quota = 0;
    std::int64_t period = 0;
    if (!(std::ifstream(folder / "cpu.max") >> quota >> period)) {
      std::ifstream(folder / "cpu.cfs_quota_us") >> quota;
      std::ifstream(folder / "cpu.cfs_period_us") >> period;
    }
    if (quota > 0 && period > 0) {
      const auto cores = static_cast<std::size_t>(quota / period);
      lowest = std::min(lowest.value_or(cores), cores);
    }
  }
  return lowest;
}

std::size_t find_core_limit() {
  cpu_set_t allowed{};
  // The call fails on a machine with more cores than the mask can hold.
  const std::size_t cores = ::sched_getaffinity(0, sizeof(allowed), &allowed) == 0
                                ? static_cast<std::size_t>(CPU_COUNT(&allowed))
                                : std::thread::hardware_concurrency();
  return std::min(cores, cgroup_core_limit("").value_or(cores));
}

// A second reactor gains nothing while the storage engine's threads compete with it for a core.
// Beyond four, the main reactor limits the node (docs/design/0044-reactors.md).
std::size_t reactors_for(std::size_t cores) {
  constexpr std::size_t kCoresMin = 4;
  constexpr std::size_t kUsefulMax = 4;
  return cores < kCoresMin ? 1 : std::min(cores / 2 + 1, kUsefulMax);
}

}  // namespace ostraka::server
