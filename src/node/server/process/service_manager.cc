#include "node/server/process/service_manager.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <utility>

namespace ostraka::server {

namespace {

constexpr base::Duration kRetry = base::Duration::milliseconds(50);
constexpr base::Duration kExtensionInterval = base::Duration::seconds(1);
// The event loop cannot renew an extension while the node opens its log and its storage engine.
constexpr std::int64_t kExtensionMicroseconds = std::int64_t{3600} * 1'000'000;

std::string variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? std::string() : std::string(value);
}

// Returns 0 if the text is not a number.
std::int64_t number(const std::string& text) {
  std::int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc{} && end == text.data() + text.size() ? value : 0;
}

}  // namespace

ServiceManager::ServiceManager(port::Executor& executor, node::Log& log)
    : executor_(executor), log_(log) {
  const std::string path = variable("NOTIFY_SOCKET");
  if (path.empty()) {
    return;
  }
  retry_ = executor_.make_timer([this] { send_waiting(); });
  open(path);
  start_watchdog();
  starting_ = executor_.make_timer([this] { extend_start(); });
  extend_start();
}

ServiceManager::~ServiceManager() {
  if (socket_ >= 0) {
    ::close(socket_);
  }
}

void ServiceManager::open(const std::string& path) {
  if ((path.front() != '/' && path.front() != '@') || path.size() >= sizeof(address_.sun_path)) {
    log_.write(
        node::LogLevel::warning,
        fmt::format(
            "NOTIFY_SOCKET={}: not a valid socket path; the service manager will not be notified",
            path));
    return;
  }
  address_.sun_family = AF_UNIX;
  std::memcpy(address_.sun_path, path.data(), path.size());
  if (path.front() == '@') {
    address_.sun_path[0] = '\0';  // the abstract namespace
  }
  address_length_ = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());
  socket_ = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
}

void ServiceManager::start_watchdog() {
  const std::string process = variable("WATCHDOG_PID");
  const std::int64_t microseconds = number(variable("WATCHDOG_USEC"));
  if (socket_ < 0 || microseconds <= 0 || (!process.empty() && number(process) != ::getpid())) {
    return;
  }
  // Half of the timeout, as sd_watchdog_enabled(3) advises. The timer runs on the event loop, so a
  // hung loop sends no pings.
  watchdog_ = base::Duration::nanoseconds(std::max<std::int64_t>(microseconds, 2000) * 500);
  alive_ = executor_.make_timer([this] {
    alive_->arm(executor_.now() + watchdog_);
    if (waiting_.empty()) {
      notify("WATCHDOG=1");
    }
  });
  alive_->arm(executor_.now() + watchdog_);
}

// A replay or a wait for other nodes has no time limit, and a restart would only begin it again.
void ServiceManager::extend_start() {
  starting_->arm(executor_.now() + kExtensionInterval);
  if (waiting_.empty()) {
    notify(fmt::format("EXTEND_TIMEOUT_USEC={}\nSTATUS=starting", kExtensionMicroseconds));
  }
}

void ServiceManager::ready(std::string_view status) {
  starting_.reset();
  notify(fmt::format("READY=1\nSTATUS={}", status));
}

void ServiceManager::reloading() {
  notify(fmt::format("RELOADING=1\nMONOTONIC_USEC={}", executor_.now().as_nanoseconds() / 1000));
}

void ServiceManager::stopping() {
  starting_.reset();  // it would extend the stop timeout
  notify("STOPPING=1\nSTATUS=stopping");
}

void ServiceManager::notify(std::string message) {
  if (socket_ < 0) {
    return;
  }
  waiting_.push_back(std::move(message));
  send_waiting();
}

void ServiceManager::send_waiting() {
  while (!waiting_.empty()) {
    const std::string& message = waiting_.front();
    const ssize_t sent = ::sendto(socket_, message.data(), message.size(), MSG_NOSIGNAL,
                                  reinterpret_cast<const sockaddr*>(&address_), address_length_);
    if (sent < 0 && (errno == EAGAIN || errno == EINTR || errno == ENOBUFS)) {
      retry_->arm(executor_.now() + kRetry);
      return;
    }
    if (sent < 0) {
      log_.write(node::LogLevel::warning,
                 fmt::format("cannot send '{}' to the service manager: {}",
                             message.substr(0, message.find('\n')), std::strerror(errno)));
    }
    waiting_.pop_front();
  }
}

}  // namespace ostraka::server
