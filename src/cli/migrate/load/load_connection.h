// One connection of a KeyLoader. It has one pipeline of requests in flight while the caller
// prepares the next, and retries requests in their order until each is done or refused.
//
// Threads: one. The destructor does not wait for the pipeline.
#pragma once

#include "base/result.h"
#include "cli/client/redis_server.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::migrate {

// Every request must be idempotent.
struct LoadRequest {
  enum class Kind : std::uint8_t {
    commands,    // `bytes` is RESP
    chunk,       // the same; the reply 0 means that an earlier chunk of the value is missing
    leaderless,  // the same; the write waits for all replicas
    string,      // `bytes` is the key's value
  };
  Kind kind = Kind::commands;
  std::uint16_t slot = 0;  // of the key
  std::uint64_t database = 0;
  std::string key;
  std::string bytes = {};
  std::int64_t expires_ms = 0;         // of a string; 0: never
  std::string_view done_already = {};  // the prefix of an error that means "already applied"
  std::size_t commands = 1;            // commands in `bytes`; they are retried together

  // Whether it can share an MSET with its neighbours.
  [[nodiscard]] bool is_plain_string() const { return kind == Kind::string && expires_ms == 0; }
};

class LoadConnection {
 public:
  struct Reports {
    // Reports a key that cannot be stored, with the server's reason. Loading continues.
    std::function<void(const std::string& key, const std::string& reason)> on_refused;
    // Called repeatedly, with the reason, while the cluster accepts no writes.
    std::function<void(const std::string& problem)> on_waiting;
  };

  // Both must outlive this object.
  LoadConnection(const client::RedisServer& server, const Reports& reports)
      : server_(server), reports_(reports) {}

  // Finishes the previous pipeline, and sends these requests, which are all for one database.
  // Errors: the cluster is unreachable or accepts no writes for a minute, or it lacks the database.
  [[nodiscard]] base::Status begin(std::vector<LoadRequest> requests);
  // Waits until every request is done or refused. Errors: as begin().
  [[nodiscard]] base::Status finish();

 private:
  // Sends the requests that are not settled. After a transient failure nothing is in flight.
  [[nodiscard]] base::Status send();
  // Encodes a command for the first requests, and returns their number.
  [[nodiscard]] std::size_t encode_next(std::span<const LoadRequest> requests,
                                        std::string& out) const;
  // Reads the replies, and advances settled_ up to the first request that must be retried.
  void receive();
  [[nodiscard]] bool needs_retry(const LoadRequest& request, const client::Reply& reply);
  // These return false after a transient failure.
  [[nodiscard]] base::Result<bool> connect();
  [[nodiscard]] base::Result<bool> select(const LoadRequest& next);
  [[nodiscard]] base::Result<bool> set_up(std::uint64_t database,
                                          std::initializer_list<std::string_view> words);
  // Records the error and drops the connection.
  void lose(const base::Error& error);

  const client::RedisServer& server_;
  const Reports& reports_;
  std::optional<client::RedisClient> client_;
  std::uint64_t database_ = 0;  // selected on the connection
  std::vector<LoadRequest> requests_;
  std::size_t settled_ = 0;             // the requests before this one are done or refused
  std::vector<std::size_t> in_flight_;  // for each command, the number of its requests
  // MSET and SET do not read the old value, as RESTORE does. After the cluster has refused one of
  // them, each string gets its own RESTORE, whose reply tells which key is at fault.
  bool uses_set_ = true;
  bool may_be_in_progress_ = false;  // a request to a leaderless keyspace may still be running
  std::string last_problem_;
};

}  // namespace ostraka::migrate
