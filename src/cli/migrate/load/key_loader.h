// Writes the keys of a dump to a cluster over several connections, each with a pipeline in flight.
// All requests for a key use one connection, which keeps their order. A request with an unknown
// outcome is retried, so every request is idempotent.
//
// A value of up to 1 MiB is written with one command. A larger value, or one with a long key and
// many elements, is written in chunks, and other clients can see it while it is incomplete.
// Threads: one.
#pragma once

#include "base/result.h"
#include "cli/client/redis_server.h"
#include "cli/migrate/expiry/deferred_expiry.h"
#include "cli/migrate/load/load_connection.h"
#include "codec/leaderless/backup_rows.h"
#include "codec/rdb/file.h"

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::migrate {

class KeyLoader {
 public:
  // The order in which the caller adds keys. Consecutive keys of one shard are written much faster
  // than keys of several shards.
  enum class KeyOrder : std::uint8_t {
    by_position,  // the order of the target's shards, which the loader keeps
    arbitrary,    // the loader sorts each pipeline by hash slot
  };

  // `servers` are nodes of one cluster, at least one. A connection never moves to another node: a
  // paused node could execute its unread requests after their retries, and undo later chunks.
  // `deferred` must outlive this object. If it is null, expiry times are written unchanged.
  KeyLoader(std::vector<client::RedisServer> servers, KeyOrder order, DeferredExpiries* deferred,
            LoadConnection::Reports reports);
  KeyLoader(const KeyLoader&) = delete;
  KeyLoader& operator=(const KeyLoader&) = delete;
  ~KeyLoader() = default;

  // Errors: the cluster is unreachable or accepts no writes for a minute, or it lacks the database.
  // An error or a refusal may concern an earlier key.
  [[nodiscard]] base::Status add(const rdb::FileItem& piece);
  // Multiple values require a leaderless keyspace with siblings. The write waits for all replicas.
  [[nodiscard]] base::Status add(std::uint64_t database, std::string_view key,
                                 const codec::MergedKey& gathered);
  // Sends all keys, but waits only for the keys that were added before the previous call.
  [[nodiscard]] base::Status send_all();
  // Waits until every key is written or refused.
  [[nodiscard]] base::Status finish();

 private:
  // A connection, and the requests of its next pipeline.
  struct Pipeline {
    LoadConnection connection;
    std::vector<LoadRequest> requests = {};
    std::size_t plain_strings = 0;
    std::size_t bytes = 0;
  };
  class Pieces;

  [[nodiscard]] bool holds(const rdb::FileItem& piece) const;
  [[nodiscard]] std::int64_t field_expiry(const rdb::FileItem& piece, std::int64_t ms);
  // The payload for RESTORE, or nullopt if the value is too large for one command.
  [[nodiscard]] std::optional<std::string> payload_of(const rdb::FileItem& piece);
  [[nodiscard]] base::Status push(const rdb::FileItem& piece,
                                  std::initializer_list<std::string_view> words);
  [[nodiscard]] base::Status push(LoadRequest request);
  [[nodiscard]] Pipeline& pipeline_of(const LoadRequest& request);
  [[nodiscard]] base::Status send(Pipeline& pipeline) const;

  const std::vector<client::RedisServer> servers_;
  const KeyOrder order_;
  DeferredExpiries* deferred_;
  const LoadConnection::Reports reports_;
  std::vector<Pipeline> pipelines_;
};

}  // namespace ostraka::migrate
