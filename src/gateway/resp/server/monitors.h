// MONITOR: connections that are told of every command which is carried out at this node.
//
// A line is bounded whatever the command is, and so is what waits for a connection that does not
// read: it is cut. Threads: the server's reactor.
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
  // False: too much waits already. It must not change who watches.
  [[nodiscard]] virtual bool on_monitor_line(base::ByteView line) = 0;
  // After that; it may end.
  virtual void on_monitor_overflow() = 0;
};

class Monitors {
 public:
  [[nodiscard]] bool any() const { return !watchers_.empty(); }
  // The client does not watch yet.
  void add(ClientState& client);
  // Nothing happens when it does not watch.
  void remove(ClientState& client);
  // A command of `client` in this database.
  void show(base::WallTime now, const ClientState& client, std::uint32_t database, Arguments args);

 private:
  std::vector<MonitorClient*> watchers_;
};

// "+seconds.microseconds [database address] "word" …", without passwords.
[[nodiscard]] std::string monitor_line(base::WallTime now, std::uint32_t database,
                                       base::ByteView address, Arguments args);

}  // namespace ostraka::gateway::resp
