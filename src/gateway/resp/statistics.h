// Counters of the Redis gateway, for /metrics and INFO.
//
// Threads: written and read on the gateway's reactor. Latency is measured in nanoseconds from the
// parsed request to the finished reply, for executed commands only. It excludes time spent blocked,
// paused or postponed.
#pragma once

#include "base/histogram.h"
#include "base/time.h"
#include "gateway/resp/command_table.h"

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {

struct CommandStatistics {
  std::uint64_t calls = 0;                      // answered, errors included
  std::uint64_t rejected = 0;                   // refused before execution: arity, authentication …
  std::uint64_t failed = 0;                     // answered with an error
  std::unique_ptr<base::Histogram> latency_ns;  // null until the first call
  base::Duration own_time;                      // see Admission::take_cpu_time()
};

// The first word of an encoded error reply.
[[nodiscard]] inline std::string_view error_prefix_of(std::string_view reply) {
  return reply.substr(1, reply.find_first_of(" \r") - 1);
}

struct Statistics {
  std::array<CommandStatistics, kCommandCount> commands;
  std::uint64_t unknown_commands = 0;
  std::uint64_t protocol_errors = 0;
  std::uint64_t keyspace_hits = 0;  // see server/keyspace_hits.h
  std::uint64_t keyspace_misses = 0;
  std::uint64_t error_replies = 0;  // includes errors within the reply of EXEC
  // Error replies by prefix (ERR, WRONGPASS, …). Bounded, because all prefixes are built in.
  std::map<std::string, std::uint64_t, std::less<>> errors_by_prefix;
  std::uint64_t connections_accepted = 0;
  std::uint64_t connections_refused = 0;  // clients_max
  std::uint64_t connections_dropped = 0;  // timeouts and output limits
  std::uint64_t connections_open = 0;
  std::uint64_t commands_in_flight = 0;
  std::uint64_t grouped_pipelines = 0;
  std::uint64_t bytes_in = 0;
  std::uint64_t bytes_out = 0;
  std::uint64_t reads = 0;  // socket reads that delivered those bytes
  std::uint64_t writes = 0;

  [[nodiscard]] CommandStatistics& of(CommandId id) {
    return commands[static_cast<std::size_t>(id)];
  }
  [[nodiscard]] const CommandStatistics& of(CommandId id) const {
    return commands[static_cast<std::size_t>(id)];
  }
  // Counts an encoded reply if it is an error, and returns whether it is.
  bool count_error(std::string_view reply);
  // Total calls of all commands.
  [[nodiscard]] std::uint64_t calls() const;
  // CONFIG RESETSTAT: resets the counters, but not the number of open connections.
  void reset();
};

}  // namespace ostraka::gateway::resp
