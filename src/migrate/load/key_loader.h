// Writes the keys of a dump into a cluster: in a pipeline, and again where it is not known whether
// something was done.
//
// Each request may therefore come twice, and does the same then. A value of up to a mebibyte is one
// command; larger collections come piece by piece, and are seen growing by other clients. Threads:
// one.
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
  // What cannot be stored, and the server's reason. The rest goes on.
  using OnRefused = std::function<void(const std::string& key, const std::string& reason)>;
  // Why the cluster takes nothing, again and again while that lasts.
  using OnWaiting = std::function<void(const std::string& problem)>;

  // `held` outlives this; null: deadlines are written as they are.
  KeyLoader(client::RedisServer server, DeferredExpiries* held, OnRefused on_refused,
            OnWaiting on_waiting);

  // Errors: the cluster does not answer, or takes nothing, for a minute; a database that it does
  // not have.
  [[nodiscard]] base::Status add(const rdb::FileItem& piece);
  // More than one value needs a leaderless keyspace with siblings. There it waits for all copies.
  [[nodiscard]] base::Status add(std::uint64_t database, std::string_view key,
                                 const codec::MergedKey& gathered);
  [[nodiscard]] base::Status finish();

 private:
  struct Request {
    std::uint64_t database = 0;
    std::string key;
    std::string bytes;
    std::string_view done_already = {};  // begins an error that says so
    std::size_t commands = 1;            // they come again together
    bool wants_all_replicas = false;
  };
  enum class Outcome : std::uint8_t { done, refused, again };
  class Pieces;

  [[nodiscard]] bool holds(const rdb::FileItem& piece) const;
  [[nodiscard]] std::int64_t field_expiry(const rdb::FileItem& piece, std::int64_t ms);
  // For RESTORE. Nothing: it is too large for one command.
  [[nodiscard]] std::optional<std::string> payload_of(const rdb::FileItem& piece);
  [[nodiscard]] base::Status push(const rdb::FileItem& piece,
                                  std::initializer_list<std::string_view> words);
  [[nodiscard]] base::Status push(Request request);
  [[nodiscard]] base::Status flush();
  // Sends what is left for one database once; returns how many of them are settled.
  [[nodiscard]] base::Result<std::size_t> send(std::size_t first);
  // False: not now.
  [[nodiscard]] base::Result<bool> select(const Request& next);
  // False: not now.
  [[nodiscard]] base::Result<bool> set_up(std::uint64_t database,
                                          std::initializer_list<std::string_view> words);
  // Ends the connection.
  std::size_t lose(const base::Error& error);
  [[nodiscard]] Outcome classify_reply(const Request& request, const client::Reply& reply);

  client::RedisServer server_;
  DeferredExpiries* held_;
  OnRefused on_refused_;
  OnWaiting on_waiting_;
  std::optional<client::RedisClient> client_;
  std::uint64_t database_ = 0;  // of the connection
  std::vector<Request> waiting_;
  std::size_t bytes_ = 0;
  bool may_be_in_progress_ = false;  // something that was sent to a leaderless keyspace
  std::string last_problem_;
};

}  // namespace ostraka::migrate
