// Reports the server's state to its service manager (systemd, Type=notify). Implements the datagram
// protocol of sd_notify(3) without the library.
//
// Does nothing if the environment names no socket. A message that the manager cannot accept yet is
// resent; nothing blocks.
// Threads: the reactor's. `executor` and `log` outlive it.
#pragma once

#include "node/environment.h"
#include "port/executor.h"

#include <sys/socket.h>
#include <sys/un.h>

#include <deque>
#include <memory>
#include <string>
#include <string_view>

namespace ostraka::server {

class ServiceManager {
 public:
  // Reads NOTIFY_SOCKET, WATCHDOG_USEC and WATCHDOG_PID. Extends the start timeout until ready() or
  // stopping().
  ServiceManager(port::Executor& executor, node::Log& log);
  ~ServiceManager();
  ServiceManager(const ServiceManager&) = delete;
  ServiceManager& operator=(const ServiceManager&) = delete;

  // `status` is one human-readable line.
  void ready(std::string_view status);
  void reloading();  // ready() follows
  void stopping();

 private:
  void open(const std::string& path);
  void start_watchdog();
  void extend_start();
  void notify(std::string message);
  void send_waiting();

  port::Executor& executor_;
  node::Log& log_;
  int socket_ = -1;  // -1: no service manager
  sockaddr_un address_ = {};
  socklen_t address_length_ = 0;
  std::deque<std::string> waiting_;  // bounded: state changes and one periodic message
  base::Duration watchdog_;          // the interval of watchdog pings; zero: disabled
  std::unique_ptr<port::Timer> retry_;
  std::unique_ptr<port::Timer> alive_;
  std::unique_ptr<port::Timer> starting_;
};

}  // namespace ostraka::server
