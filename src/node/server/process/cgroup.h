// Finds the cgroups whose limits apply to this process. Blocking: reads a small file.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace ostraka::server {

// The folders of the process's cgroup and its ancestors: those of version 2, and those of
// `controller` in version 1. `root` is a prefix for /proc and /sys; empty for the real paths. Some
// folders may not exist, because a container often sees its own cgroup at the mount point.
[[nodiscard]] std::vector<std::filesystem::path> cgroup_folders(const std::string& root,
                                                                const std::string& controller);

}  // namespace ostraka::server
