// A running Redis, asked for its dump as a replica asks: all keys as they are at one moment, and,
// if wanted, what it writes from then on.
//
// Threads: one at a time, but any thread may call server() and contact().
#pragma once

#include "base/result.h"
#include "client/redis_server.h"
#include "client/socket.h"
#include "migrate/follow/command_spool.h"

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
    std::string id;              // of the replication stream
    std::uint64_t offset = 0;    // in that stream, up to which everything is in the spool
    std::uint64_t received = 0;  // bytes since the dump
    std::string problem;         // why the connection is lost; empty while it works
  };

  // Errors: unsupported: it gives none to this user, or to nobody; else those of the connection.
  [[nodiscard]] base::Status begin(const client::RedisServer& server);
  // Hands the whole dump over.
  [[nodiscard]] base::Status receive(const Write& write, const OnReceived& on_received);
  // Behind receive(): hands over what comes until `stop`. A lost connection is made again, and goes
  // on where the other ended. Ends `spool` with the reason when that cannot be.
  void follow(const std::stop_token& stop, CommandSpool& spool);

  [[nodiscard]] const client::RedisServer& server() const { return server_; }
  [[nodiscard]] Contact contact() const;

 private:
  [[nodiscard]] base::Result<std::string> exchange(std::span<const std::string_view> words);
  [[nodiscard]] base::Status receive_until(const std::string& delimiter, const Write& write,
                                           const OnReceived& on_received);
  void publish(std::string problem);
  [[nodiscard]] base::Result<std::string> line();
  // Connects, and gives the answer to PSYNC.
  [[nodiscard]] base::Result<std::string> ask_for(const std::string& id, const std::string& from,
                                                  base::Duration limit);
  [[nodiscard]] base::Status resume(const std::stop_token& stop);
  [[nodiscard]] base::Status acknowledge();

  client::RedisServer server_;
  client::Socket socket_;
  std::string in_;            // received, and not handed over
  std::string id_;            // of its stream
  std::uint64_t offset_ = 0;  // up to where that has come
  std::uint64_t offset_of_dump_ = 0;
  mutable std::mutex mutex_;
  Contact contact_;  // guarded by mutex_
};

}  // namespace ostraka::migrate
