#include "node/server/process/memory_limit.h"

#include "node/server/json_log.h"
#include "node/server/process/cgroup.h"
#include "node/server/run.h"

#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <new>
#include <tuple>
#include <utility>

namespace ostraka::server {
namespace {

constexpr std::uint64_t kFullFromMebibytes = 2048;  // the default sizes are meant for this much

// Formatted in advance: nothing can be allocated when it is needed.
std::array<char, 512> out_of_memory_line;
std::size_t out_of_memory_line_size = 0;

[[noreturn]] void exit_out_of_memory() {
  std::ignore = ::write(STDERR_FILENO, out_of_memory_line.data(), out_of_memory_line_size);
  ::_exit(static_cast<int>(ExitCode::out_of_memory));
}

// More than a stack, the allocator's tables or a library's buffer need.
constexpr std::size_t kProbeBytes = std::size_t{64} << 20;

bool is_address_space_exhausted() {
  void* const probe = ::mmap(nullptr, kProbeBytes, PROT_READ | PROT_WRITE,
                             MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (probe == MAP_FAILED) {
    return errno == ENOMEM;
  }
  ::munmap(probe, kProbeBytes);
  return false;
}

std::array<struct sigaction, NSIG> replaced_actions;

// Not every failed allocation reaches the handler of `new`. jemalloc dereferences a null pointer if
// it cannot create an arena for a new thread, and a stack that cannot be mapped ends in abort().
void handle_crash(int signal, siginfo_t* info, void* /*context*/) {
  if (is_address_space_exhausted()) {
    exit_out_of_memory();
  }
  // Any other crash keeps its core dump or sanitizer report. A fault recurs on return; a signal
  // that was sent must be sent again.
  ::sigaction(signal, &replaced_actions[static_cast<std::size_t>(signal)], nullptr);
  if (info->si_code <= 0) {
    std::ignore = ::raise(signal);
  }
}

void install_crash_handler(int signal) {
  struct sigaction action{};
  action.sa_sigaction = handle_crash;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  struct sigaction replaced{};
  if (::sigaction(signal, &action, &replaced) == 0 && replaced.sa_sigaction != handle_crash) {
    replaced_actions[static_cast<std::size_t>(signal)] = replaced;
  }
}

}  // namespace

// Without a limit, version 2 has "max". Above memory.high, the kernel throttles the process.
std::optional<std::uint64_t> cgroup_memory_limit(const std::string& root) {
  std::optional<std::uint64_t> lowest;
  const auto read_limit = [&lowest](std::ifstream& file) {
    if (std::uint64_t limit = 0; file >> limit) {
      lowest = std::min(lowest.value_or(limit), limit);
    }
  };
  for (const std::filesystem::path& folder : cgroup_folders(root, "memory")) {
    for (const char* name : {"memory.max", "memory.high", "memory.limit_in_bytes"}) {
      std::ifstream file(folder / name);
      read_limit(file);
    }
    // In version 1, this covers the ancestors that a container cannot see.
    std::ifstream statistics(folder / "memory.stat");
    for (std::string word; statistics >> word;) {
      if (word == "hierarchical_memory_limit") {
        read_limit(statistics);
      }
    }
  }
  return lowest;
}

MemoryLimit find_memory_limit() {
  MemoryLimit lowest{.bytes = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
                              static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE)),
                     .source = "physical memory"};
  if (const auto cgroup = cgroup_memory_limit(""); cgroup.has_value() && *cgroup < lowest.bytes) {
    lowest = {.bytes = *cgroup, .source = "cgroup limit"};
  }
  // These count address space, of which stacks and the allocator leave much untouched.
  for (const auto& [resource, source] :
       {std::pair{RLIMIT_AS, "half of ulimit -v"}, {RLIMIT_DATA, "half of ulimit -d"}}) {
    rlimit limit{};
    if (::getrlimit(resource, &limit) == 0 && limit.rlim_cur / 2 < lowest.bytes) {
      lowest = {.bytes = limit.rlim_cur / 2, .source = source};
    }
  }
  return lowest;
}

std::uint64_t allocated_bytes() {
  std::uint64_t mapped = 0;
  std::uint64_t resident = 0;
  std::uint64_t of_files = 0;
  std::ifstream("/proc/self/statm") >> mapped >> resident >> of_files;
  return (resident - of_files) * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

MemorySizes scale_defaults(MemorySizes full, std::uint64_t limit_bytes) {
  constexpr std::size_t kClientBytesMin = std::size_t{256} << 20;  // the largest reply
  const std::uint64_t mebibytes = std::min(limit_bytes >> 20U, kFullFromMebibytes);
  return {.cache_bytes = full.cache_bytes * mebibytes / kFullFromMebibytes,
          .block_cache_bytes = full.block_cache_bytes,
          .client_bytes = std::max<std::size_t>(full.client_bytes * mebibytes / kFullFromMebibytes,
                                                kClientBytesMin)};
}

MemorySizes grow_caches(MemorySizes defaults, std::uint64_t limit_bytes) {
  const std::uint64_t spare = limit_bytes - std::min(limit_bytes, kFullFromMebibytes << 20U);
  return {.cache_bytes = std::min(defaults.cache_bytes + spare / 4, kRecordCacheBytesMax),
          .block_cache_bytes = defaults.block_cache_bytes + spare / 16,
          .client_bytes = defaults.client_bytes};
}

void exit_when_out_of_memory(const MemoryLimit& limit) {
  const std::string line = prepare_last_line(fmt::format(
      "ostraka: out of memory: an allocation failed with {} MiB available ({}); give the node more "
      "memory (at least {} MiB) or lower --cache-mb, then start it again",
      limit.bytes >> 20U, limit.source, kMemoryBytesMin >> 20U));
  out_of_memory_line_size = line.copy(out_of_memory_line.data(), out_of_memory_line.size());
  std::set_new_handler(exit_out_of_memory);
  install_crash_handler(SIGSEGV);
  install_crash_handler(SIGABRT);
}

}  // namespace ostraka::server
