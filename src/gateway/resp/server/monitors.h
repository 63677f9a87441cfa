// MONITOR: streams every command that this node executes to the monitoring connections.
//
// The length of a line is bounded, and a monitor with too much unread output is disconnected.
// Threads: the server's reactor.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "gateway/resp/command_table.h"
#include "gateway/resp/connection/client_state.h"

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

class MonitorClient {
 public:
  MonitorClient() = default;
  MonitorClient(const MonitorClient&) = delete;
  MonitorClient& operator=(const MonitorClient&) = delete;
  virtual ~MonitorClient() = default;
  // Returns false if too much output is pending. Must not add or remove monitors.
  [[nodiscard]] virtual bool on_monitor_line(base::ByteView line) = 0;
  // Called after on_monitor_line() returned false. May close the connection.
  virtual void on_monitor_overflow() = 0;
};

class Monitors {
 public:
  [[nodiscard]] bool any() const { return !watchers_.empty(); }
  // Requires that the client is not a monitor yet.
  void add(ClientState& client);
  // Does nothing if the client is not a monitor.
  void remove(ClientState& client);
  // Sends a command that `client` ran in this database to all monitors.
  void show(base::WallTime now, const ClientState& client, std::uint32_t database, Arguments args);

 private:
  std::vector<MonitorClient*> watchers_;
};

// "+seconds.microseconds [database address] "word" …", without passwords.
[[nodiscard]] std::string monitor_line(base::WallTime now, std::uint32_t database,
                                       base::ByteView address, Arguments args);

}  // namespace ostraka::gateway::resp
