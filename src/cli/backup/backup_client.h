// The cluster as `ostraka backup` asks it: over the Redis protocol, and again while it does not
// answer, or says that it cannot just now. Each request may therefore come twice.
//
// Threads: one. Errors: connection_refused (no answer for all of its patience), past_is_gone,
// not_found (of a keyspace), invalid_argument with what the cluster says, malformed.
#pragma once

#include "backup/create.h"
#include "client/redis_server.h"
#include "console/progress.h"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::cli {

class BackupClient final : public backup::Source {
 public:
  struct Options {
    std::chrono::seconds wait_timeout{60};
    std::int64_t lease_ms = 0;
    bool allows_clock_skew = false;  // a moment is fixed however far it is ahead of a shard
    bool skips_absent = false;       // leaderless keyspaces are read from the members that answer
  };
  BackupClient(client::RedisServer server, Options options, console::Progress& progress);

  // A database that the node has not heard of yet is waited for.
  [[nodiscard]] base::Result<client::Reply> call(const std::vector<std::string>& words,
                                                 std::uint32_t database = 0);
  // Between two attempts at something that has not come about since `since`; the error when the
  // patience is over.
  [[nodiscard]] base::Status wait(std::chrono::steady_clock::time_point since,
                                  const std::string& problem);
  [[nodiscard]] const client::RedisServer& server() const { return server_; }

  [[nodiscard]] base::Result<std::string> identity() override;
  [[nodiscard]] base::Result<std::uint64_t> meta_shard_history_ms() override;
  [[nodiscard]] base::Result<std::vector<model::KeyspaceRecord>> keyspaces(
      codec::Timestamp timestamp) override;
  [[nodiscard]] base::Result<std::vector<codec::SnapshotTimestamp>> choose_timestamps(
      std::span<const backup::RetentionHold> holds) override;
  [[nodiscard]] base::Result<std::vector<codec::SnapshotTimestamp>> renew(
      codec::Timestamp timestamp, std::span<const backup::RetentionHold> holds) override;
  void release_holds(codec::Timestamp timestamp,
                     std::span<const backup::RetentionHold> holds) override;
  [[nodiscard]] base::Result<std::string> rows(const backup::Part& part, codec::Timestamp timestamp,
                                               const backup::Place& place) override;
  // Errors: also no_quorum, with who is missing.
  [[nodiscard]] base::Result<std::string> gather(const backup::Part& part,
                                                 const backup::Place& place) override;

 private:
  [[nodiscard]] base::Result<client::Reply> call_once(const std::vector<std::string>& words,
                                                      std::uint32_t database);
  [[nodiscard]] base::Result<std::vector<codec::SnapshotTimestamp>> hold(
      std::vector<std::string> words, std::span<const backup::RetentionHold> holds);

  client::RedisServer server_;
  Options options_;
  console::Progress& progress_;
  std::optional<client::RedisClient> client_;
  std::uint32_t database_ = 0;  // of the connection
};

inline constexpr const char* kBackupCommand = "OSTRAKA.BACKUP";

}  // namespace ostraka::cli
