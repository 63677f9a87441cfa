// How much memory this process may use, the defaults that follow from it, and what happens when an
// allocation fails.
//
// Threads: call at start, before other threads exist. Blocking: reads small files.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::server {

// Enough for the default caches and one value of the largest size (docs/operations.md).
inline constexpr std::uint64_t kMemoryBytesMin = std::uint64_t{1} << 30;

struct MemoryLimit {
  std::uint64_t bytes = 0;  // that may be resident
  std::string source;       // for messages
};

// The lowest limit of the process's memory cgroup and its ancestors, version 1 or 2. `root` is put
// in front of /proc and /sys; empty for the real ones.
[[nodiscard]] std::optional<std::uint64_t> cgroup_memory_limit(const std::string& root);
// The lowest of physical memory, the cgroup limit and the resource limits.
[[nodiscard]] MemoryLimit find_memory_limit();

// What --cache-mb and --client-memory-mb set.
struct MemorySizes {
  std::size_t cache_bytes = 0;
  std::size_t client_bytes = 0;
};
// `full` from 2 GiB upwards, proportionally less below.
[[nodiscard]] MemorySizes scale_defaults(MemorySizes full, std::uint64_t limit_bytes);

// From now on a failed `new` in any thread ends the process with ExitCode::out_of_memory and a line
// that names the limit. Unwinding instead could leave a log entry half applied.
void exit_when_out_of_memory(const MemoryLimit& limit);

}  // namespace ostraka::server
