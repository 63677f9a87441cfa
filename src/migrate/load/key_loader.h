// Writes the keys of a dump to a cluster with pipelined requests. A request with an unknown outcome
// is retried, so every request is idempotent.
//
// A value of up to 1 MiB is written with one command. A larger value is written in chunks, and
// other clients can see it while it is incomplete. Threads: one.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "client/redis_server.h"
#include "codec/leaderless/backup_rows.h"
#include "migrate/expiry/deferred_expiry.h"
#include "rdb/file.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::migrate {

class KeyLoader {
 public:
  // Reports a key that cannot be stored, with the server's reason. Loading continues.
  using OnRefused = std::function<void(const std::string& key, const std::string& reason)>;
  // Called repeatedly, with the reason, while the cluster accepts no writes.
  using OnWaiting = std::function<void(const std::string& problem)>;

  // `deferred` must outlive this object. If it is null, expiry times are written unchanged.
  KeyLoader(client::RedisServer server, DeferredExpiries* deferred, OnRefused on_refused,
            OnWaiting on_waiting);

  // Errors: the cluster is unreachable or accepts no writes for a minute, or it lacks the database.
  [[nodiscard]] base::Status add(const rdb::FileItem& piece);
  // Multiple values require a leaderless keyspace with siblings. The write waits for all replicas.
  [[nodiscard]] base::Status add(std::uint64_t database, std::string_view key,
                                 const codec::MergedKey& gathered);
  [[nodiscard]] base::Status finish();

 private:
  struct Request {
    std::uint64_t database = 0;
    std::string key;
    std::string bytes;
    std::string_view done_already = {};  // the prefix of an error that means "already applied"
    std::size_t commands = 1;            // commands in `bytes`; they are retried together
    bool wants_all_replicas = false;
  };
  enum class Outcome : std::uint8_t { done, refused, again };
  class Pieces;

  [[nodiscard]] bool holds(const rdb::FileItem& piece) const;
  [[nodiscard]] std::int64_t field_expiry(const rdb::FileItem& piece, std::int64_t ms);
  // The payload for RESTORE, or nullopt if the value is too large for one command.
  [[nodiscard]] std::optional<std::string> payload_of(const rdb::FileItem& piece);
  [[nodiscard]] base::Status push(const rdb::FileItem& piece,
                                  std::initializer_list<std::string_view> words);
  [[nodiscard]] base::Status push(Request request);
  [[nodiscard]] base::Status flush();
  // Sends the pending requests from `first` that use the same database, once. Returns how many need
  // no retry.
  [[nodiscard]] base::Result<std::size_t> send(std::size_t first);
  // Returns false after a transient failure.
  [[nodiscard]] base::Result<bool> select(const Request& next);
  // Returns false after a transient failure.
  [[nodiscard]] base::Result<bool> set_up(std::uint64_t database,
                                          std::initializer_list<std::string_view> words);
  // Records the error, drops the connection and returns 0.
  std::size_t lose(const base::Error& error);
  [[nodiscard]] Outcome classify_reply(const Request& request, const client::Reply& reply);

  client::RedisServer server_;
  DeferredExpiries* deferred_;
  OnRefused on_refused_;
  OnWaiting on_waiting_;
  std::optional<client::RedisClient> client_;
  std::uint64_t database_ = 0;  // selected on the connection
  std::vector<Request> waiting_;
  std::size_t bytes_ = 0;
  bool may_be_in_progress_ = false;  // a request to a leaderless keyspace may still be running
  std::string last_problem_;
};

}  // namespace ostraka::migrate
