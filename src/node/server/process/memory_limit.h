// Detects the process's memory limit, derives defaults from it, and handles allocation failure.
//
// Threads: call at startup, before other threads exist. Blocking: reads small files.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::server {

// Enough for the default caches and one value of the largest size (docs/guides/cluster.md).
inline constexpr std::uint64_t kMemoryBytesMin = std::uint64_t{1} << 30;

struct MemoryLimit {
  std::uint64_t bytes = 0;  // the limit on resident memory
  std::string source;       // for messages
};

// The lowest limit of the process's memory cgroup and its ancestors, version 1 or 2. `root` is a
// prefix for /proc and /sys; empty for the real paths.
[[nodiscard]] std::optional<std::uint64_t> cgroup_memory_limit(const std::string& root);
// The lowest of physical memory, the cgroup limit and the resource limits.
[[nodiscard]] MemoryLimit find_memory_limit();
// The process's resident memory, without the files that it maps.
[[nodiscard]] std::uint64_t allocated_bytes();

// The most that a record cache can address.
inline constexpr std::size_t kRecordCacheBytesMax = std::size_t{32} << 30;

// What --cache-mb, --block-cache-mb and --client-memory-mb set.
struct MemorySizes {
  std::size_t cache_bytes = 0;
  std::size_t block_cache_bytes = 0;
  std::size_t client_bytes = 0;
};
// `full` from 2 GiB upwards, proportionally less below.
[[nodiscard]] MemorySizes scale_defaults(MemorySizes full, std::uint64_t limit_bytes);
// The sizes for `auto`. Of the memory above 2 GiB, the record cache gets a quarter and the block
// cache a sixteenth. The rest is left to the page cache, from which tables are read.
[[nodiscard]] MemorySizes grow_caches(MemorySizes defaults, std::uint64_t limit_bytes);

// From now on a failed `new` in any thread ends the process with ExitCode::out_of_memory and a line
// that names the limit. Unwinding instead could leave a log entry half applied. A crash while no
// more memory can be mapped ends the process in the same way.
void exit_when_out_of_memory(const MemoryLimit& limit);

}  // namespace ostraka::server
