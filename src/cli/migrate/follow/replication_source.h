// A Redis replication client (PSYNC). It fetches a point-in-time dump from a running server and,
// optionally, the stream of later writes.
//
// Threads: one at a time, but any thread may call server() and contact().
#pragma once

#include "base/result.h"
#include "cli/client/redis_server.h"
#include "cli/client/socket.h"
#include "cli/migrate/follow/command_spool.h"

#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>

namespace ostraka::migrate {

class ReplicationSource {
 public:
  using Write = std::function<base::Status(base::ByteView)>;
  // A diskless transfer does not announce its size.
  using OnReceived = std::function<void(std::uint64_t bytes, std::optional<std::uint64_t> of)>;
  struct Contact {
    std::string id;              // the replication ID
    std::uint64_t offset = 0;    // the replication offset up to which the stream is spooled
    std::uint64_t received = 0;  // bytes since the dump
    std::string problem;         // why the connection is lost; empty while it works
  };

  // Errors: unsupported if the server refuses replication, for this user or for all; otherwise
  // those of the connection.
  [[nodiscard]] base::Status begin(const client::RedisServer& server);
  // Passes the whole dump to `write`.
  [[nodiscard]] base::Status receive(const Write& write, const OnReceived& on_received);
  // Call after receive(). Appends the replication stream to `spool` until `stop`. After a lost
  // connection it reconnects and resumes at the same offset. If that fails, it ends `spool` with
  // the error.
  void follow(const std::stop_token& stop, CommandSpool& spool);

  [[nodiscard]] const client::RedisServer& server() const { return server_; }
  [[nodiscard]] Contact contact() const;

 private:
  [[nodiscard]] base::Result<std::string> exchange(std::span<const std::string_view> words);
  [[nodiscard]] base::Status receive_until(const std::string& delimiter, const Write& write,
                                           const OnReceived& on_received);
  void publish(std::string problem);
  [[nodiscard]] base::Result<std::string> line();
  // Connects and returns the reply to PSYNC.
  [[nodiscard]] base::Result<std::string> ask_for(const std::string& id, const std::string& from,
                                                  base::Duration limit);
  [[nodiscard]] base::Status resume(const std::stop_token& stop);
  [[nodiscard]] base::Status acknowledge();

  client::RedisServer server_;
  client::Socket socket_;
  std::string in_;            // received bytes that are not yet passed on
  std::string id_;            // the replication ID
  std::uint64_t offset_ = 0;  // the replication offset received so far
  std::uint64_t offset_of_dump_ = 0;
  mutable std::mutex mutex_;
  Contact contact_;  // guarded by mutex_
};

}  // namespace ostraka::migrate
