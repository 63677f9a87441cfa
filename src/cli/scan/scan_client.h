// The client of OSTRAKA.SCAN. After a transient error it repeats the request on the next endpoint,
// which is safe because tokens and cursors are valid on every node.
//
// Threads: one. Errors: connection_refused (no reply within the wait timeout), cancelled,
// unauthenticated, invalid_argument (with the cluster's message), malformed.
#pragma once

#include "base/result.h"
#include "cli/client/redis_client.h"
#include "cli/client/redis_server.h"

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::cli {

struct ScanPlan {
  std::optional<std::int64_t> timestamp;  // microseconds since 1970; none in a leaderless keyspace
  std::optional<std::int64_t> revision;   // of an etcd keyspace
  std::vector<std::string> tokens;
};
// Says which state the scan returns, for the user.
[[nodiscard]] std::string describe_snapshot(const ScanPlan& plan);

struct ScannedLines {
  std::string text;        // whole JSON lines
  std::uint64_t keys = 0;  // whose last line is among them
};

class ScanClient {
 public:
  struct Options {
    std::vector<client::RedisServer> servers;  // not empty
    std::chrono::seconds wait_timeout{60};
    std::size_t first_server = 0;                     // modulo the number of servers
    const std::atomic<bool>* is_cancelled = nullptr;  // checked before each attempt
  };
  explicit ScanClient(Options options);

  [[nodiscard]] base::Result<ScanPlan> plan(std::uint32_t database, std::size_t parts,
                                            std::int64_t lease_ms);
  // Reads a whole part, and passes each page to `take` exactly once.
  [[nodiscard]] base::Status read(const std::string& token,
                                  const std::function<base::Status(const ScannedLines&)>& take);
  // The same, but passes the entries of each page unconverted.
  [[nodiscard]] base::Status read_entries(
      const std::string& token,
      const std::function<base::Status(std::span<const client::Reply>)>& take);
  // Sets the lease of the token's whole scan. 0 releases it.
  [[nodiscard]] base::Status renew(const std::string& token, std::int64_t lease_ms);

 private:
  [[nodiscard]] base::Result<client::Reply> call(std::span<const std::string> words,
                                                 std::uint32_t database = 0);
  [[nodiscard]] base::Result<client::Reply> call_once(std::span<const std::string> words,
                                                      std::uint32_t database);

  Options options_;
  std::size_t server_;
  std::optional<client::RedisClient> connection_;
};

}  // namespace ostraka::cli
