// The size limits of databases, for CONFIG and INFO. The composition root supplies them.
//
// A database is named by the keyspace that serves it. Each callback runs at most once, within a few
// seconds and possibly at once. Threads: the gateway's reactor.
#pragma once

#include "base/result.h"
#include "model/cache_limit.h"
#include "model/ids.h"

#include <cstdint>
#include <functional>
#include <optional>

namespace ostraka::gateway::resp {

class CacheControl {
 public:
  struct Usage {
    std::uint64_t used_bytes = 0;
    std::uint64_t evicted_keys = 0;
  };

  CacheControl() = default;
  CacheControl(const CacheControl&) = delete;
  CacheControl& operator=(const CacheControl&) = delete;
  virtual ~CacheControl() = default;

  // False: no database has a limit, as far as this node knows.
  [[nodiscard]] virtual bool has_limits() const = 0;
  // As far as this node knows.
  [[nodiscard]] virtual model::CacheLimit limit_of(model::KeyspaceId keyspace) const = 0;
  // Omitted settings stay unchanged. After success, every shard has the change.
  virtual void change(model::KeyspaceId keyspace, std::optional<std::uint64_t> bytes,
                      std::optional<model::EvictionPolicy> policy,
                      std::move_only_function<void(base::Status)> on_done) = 0;
  // None: a shard did not answer.
  virtual void usage(model::KeyspaceId keyspace,
                     std::move_only_function<void(std::optional<Usage>)> on_usage) = 0;
};

}  // namespace ostraka::gateway::resp
