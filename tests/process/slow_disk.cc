// Preloaded into a program by tests. It puts the storage engine's tables and blob files on a slow
// disk with a page cache of its own, and counts the reads that wait. slow_disk.py controls it
// through the file that OSTRAKA_SLOW_DISK names.
#undef _FORTIFY_SOURCE  // with it, <unistd.h> defines pread()

#include <dlfcn.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <string>
#include <string_view>

namespace {

struct Control {
  std::atomic<std::int64_t> delay_us;     // negative: reads wait until it changes
  std::atomic<std::uint64_t> generation;  // a new value empties the page cache
  std::atomic<std::uint64_t> waits_of_main_thread;
  std::atomic<std::uint64_t> waits_of_other_threads;
};

constexpr std::uint64_t kPageBytes = 4096;

// Direct-mapped; each slot holds the hash of a cached page.
std::array<std::atomic<std::uint64_t>, std::size_t{1} << 18> cached_pages;

Control& control() {
  static Control* const kControl = [] {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): the program does not change its environment
    const char* const path = std::getenv("OSTRAKA_SLOW_DISK");
    const int file = path == nullptr ? -1 : ::open(path, O_RDWR | O_CLOEXEC);
    void* const memory =
        ::mmap(nullptr, sizeof(Control), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (memory == MAP_FAILED) {
      std::abort();
    }
    ::close(file);
    return static_cast<Control*>(memory);
  }();
  return *kControl;
}

// A hash of the file's path; 0 if the file is not on the slow disk.
std::uint64_t table_of(int file) {
  std::array<char, 4096> target{};
  const ssize_t size =
      ::readlink(("/proc/self/fd/" + std::to_string(file)).c_str(), target.data(), target.size());
  const std::string_view path(target.data(), size < 0 ? 0 : static_cast<std::size_t>(size));
  return path.ends_with(".sst") || path.ends_with(".blob")
             ? std::hash<std::string_view>()(path) | 1U
             : 0;
}

// Returns whether all the pages were cached. With `loads`, they are cached afterwards.
bool visit_pages(std::uint64_t table, off_t offset, std::size_t size, bool loads) {
  const std::uint64_t first = table + (control().generation.load() << 40U);
  const auto begin = static_cast<std::uint64_t>(offset);
  bool are_cached = true;
  for (std::uint64_t page = begin / kPageBytes; page * kPageBytes < begin + size; ++page) {
    std::atomic<std::uint64_t>& slot = cached_pages.at((first + page) % cached_pages.size());
    are_cached = are_cached && slot.load() == first + page;
    if (loads) {
      slot.store(first + page);
    }
  }
  return are_cached;
}

void wait_for_disk(std::uint64_t table, off_t offset, std::size_t size) {
  if (table == 0 || visit_pages(table, offset, size, false)) {
    return;
  }
  ++(::gettid() == ::getpid() ? control().waits_of_main_thread : control().waits_of_other_threads);
  std::int64_t delay_us = 0;
  while ((delay_us = control().delay_us.load()) < 0) {
    ::usleep(1000);
  }
  ::usleep(static_cast<useconds_t>(delay_us));
  visit_pages(table, offset, size, true);
}

template <typename Function>
Function* next_of(const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): those are reserved names
extern "C" ssize_t pread(int file, void* to, std::size_t size, off_t offset) {
  static auto* const kNext = next_of<ssize_t(int, void*, std::size_t, off_t)>("pread");
  wait_for_disk(table_of(file), offset, size);
  return kNext(file, to, size, offset);
}

extern "C" ssize_t pread64(int file, void* to, std::size_t size, off_t offset) {
  return pread(file, to, size, offset);
}

// The storage engine reads into one piece.
extern "C" ssize_t preadv2(int file, const iovec* pieces, int count, off_t offset, int flags) {
  static auto* const kNext = next_of<ssize_t(int, const iovec*, int, off_t, int)>("preadv2");
  const std::uint64_t table = count == 1 ? table_of(file) : 0;
  if (table == 0) {
    return kNext(file, pieces, count, offset, flags);
  }
  if ((flags & RWF_NOWAIT) != 0 && !visit_pages(table, offset, pieces->iov_len, false)) {
    errno = EAGAIN;
    return -1;
  }
  wait_for_disk(table, offset, pieces->iov_len);
  return kNext(file, pieces, count, offset, flags & ~RWF_NOWAIT);
}

// The storage engine takes every file on tmpfs to be in memory.
extern "C" int fstatfs(int file, struct statfs* volume) {
  static auto* const kNext = next_of<int(int, struct statfs*)>("fstatfs");
  const int result = kNext(file, volume);
  if (result == 0 && table_of(file) != 0) {
    volume->f_type = EXT4_SUPER_MAGIC;
  }
  return result;
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
