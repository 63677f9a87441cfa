// Preloaded into a server to shift its clocks. CLOCK_SHIFT_FILE names a file with two 64-bit
// integers, which may change at any time: the nanoseconds added to the wall clock and to the
// monotonic clock. The name has no prefix OSTRAKA_, so that the server's children inherit it.
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>
#include <ctime>

namespace {

constexpr std::int64_t kSecond = 1'000'000'000;

struct Shift {
  volatile std::int64_t wall;
  volatile std::int64_t monotonic;
};

const Shift* open_shift() {
  const char* path = std::getenv("CLOCK_SHIFT_FILE");
  const int file = path == nullptr ? -1 : ::open(path, O_RDONLY | O_CLOEXEC);
  if (file < 0) {
    std::abort();  // without the shift, a test would pass vacuously
  }
  void* mapped = ::mmap(nullptr, sizeof(Shift), PROT_READ, MAP_SHARED, file, 0);
  ::close(file);
  if (mapped == MAP_FAILED) {
    std::abort();
  }
  return static_cast<const Shift*>(mapped);
}

}  // namespace

extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  static const Shift* const kShift = open_shift();
  const long result = ::syscall(SYS_clock_gettime, clock, time);
  const bool is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
  const bool is_monotonic = clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_COARSE;
  if (result == 0 && (is_wall || is_monotonic)) {
    const std::int64_t now =
        time->tv_sec * kSecond + time->tv_nsec + (is_wall ? kShift->wall : kShift->monotonic);
    time->tv_sec = now / kSecond;
    time->tv_nsec = now % kSecond;
  }
  return static_cast<int>(result);
}

// OpenSSL checks certificates with time(), and the C library's time() bypasses clock_gettime().
extern "C" std::time_t time(std::time_t* seconds) noexcept {
  timespec now = {};
  clock_gettime(CLOCK_REALTIME, &now);
  if (seconds != nullptr) {
    *seconds = now.tv_sec;
  }
  return now.tv_sec;
}
