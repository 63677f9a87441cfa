#include "node/server/json_log.h"

#include "base/assert.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <ctime>
#include <mutex>

namespace ostraka::server {
namespace {

bool json_log_is_on = false;
// A write above PIPE_BUF is not atomic, so records of different threads could interleave.
std::mutex json_log_mutex;

// ASCII only, because some readers also end a line at U+0085 or U+2028.
std::string json_line(const nlohmann::ordered_json& record) {
  return record.dump(-1, ' ', /*ensure_ascii=*/true,
                     nlohmann::ordered_json::error_handler_t::replace) +
         "\n";
}

// RFC 3339 in UTC, with milliseconds.
std::string utc_time_text() {
  timespec now{};
  ::clock_gettime(CLOCK_REALTIME, &now);
  std::tm parts{};
  ::gmtime_r(&now.tv_sec, &parts);
  std::array<char, 32> seconds{};
  const std::size_t size = std::strftime(seconds.data(), seconds.size(), "%FT%T", &parts);
  return fmt::format("{}.{:03}Z", std::string_view(seconds.data(), size), now.tv_nsec / 1'000'000);
}

// The stream is line-buffered, so `data` ends within a line only after an explicit flush or if the
// line is longer than the buffer. Such a part is written at once, because the process may abort.
ssize_t write_lines_as_records(void* /*cookie*/, const char* data, std::size_t size) {
  for (std::string_view rest(data, size); !rest.empty();) {
    const std::size_t end = rest.find('\n');
    if (end != 0) {
      write_json_record("error", rest.substr(0, end));
    }
    rest.remove_prefix(end == std::string_view::npos ? rest.size() : end + 1);
  }
  return static_cast<ssize_t>(size);
}

}  // namespace

void use_json_log() {
  if (json_log_is_on) {
    return;
  }
  // glibc allows assigning to `stderr`. Unlike a pipe with a reading thread, the stream loses no
  // line when the process aborts.
  std::FILE* const stream = ::fopencookie(
      nullptr, "w",
      {.read = nullptr, .write = write_lines_as_records, .seek = nullptr, .close = nullptr});
  OSTRAKA_ASSERT(stream != nullptr, "a stream needs only memory");
  static std::array<char, BUFSIZ> buffer;
  static_cast<void>(std::setvbuf(stream, buffer.data(), _IOLBF, buffer.size()));  // valid arguments
  stderr = stream;
  json_log_is_on = true;
}

bool is_json_log() { return json_log_is_on; }

std::string json_record(std::string_view level, std::string_view message) {
  return json_line({{"time", utc_time_text()}, {"level", level}, {"message", message}});
}

void write_json_record(std::string_view level, std::string_view message) {
  const std::string record = json_record(level, message);
  const std::scoped_lock lock(json_log_mutex);
  for (std::string_view rest = record; !rest.empty();) {
    const ssize_t written = ::write(STDERR_FILENO, rest.data(), rest.size());
    if (written > 0) {
      rest.remove_prefix(static_cast<std::size_t>(written));
    } else if (written == 0 || errno != EINTR) {
      return;
    }
  }
}

std::string prepare_last_line(std::string_view message) {
  return json_log_is_on ? json_line({{"level", "error"}, {"message", message}})
                        : std::string(message) + "\n";
}

}  // namespace ostraka::server
