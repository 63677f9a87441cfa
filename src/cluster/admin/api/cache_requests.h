// Administrative requests about size limits (`maxmemory`, `maxmemory_policy`). This class wraps
// ChangeStreamRequests, which gets all other fields. The limit is checked before them and changed
// after them.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "cluster/admin/api/change_stream_requests.h"
#include "cluster/caches/cache_limits.h"

#include <memory>
#include <string>

namespace ostraka::admin {

class CacheRequests {
 public:
  CacheRequests(const cluster::CacheLimits::Parts& parts, ChangeStreamRequests& others)
      : parts_(parts), others_(others), limits_(parts) {}

  // As ChangeStreamRequests::handle(). If the database has a limit or a policy, or the request sets
  // one, the reply has "maxmemory" and "maxmemory_policy". With a limit it also has "used_bytes",
  // "used_bytes_exact", "evicted_keys" and "full_shards", unless a shard does not answer.
  void handle(const std::string& what, const std::string& body, OnReply on_reply);

 private:
  struct Request;
  using Shared = std::shared_ptr<Request>;
  using Step = void (CacheRequests::*)(const Shared&, const model::Directory&);

  void with_directory(const Shared& request, Step step);
  void check(const Shared& request, const model::Directory& directory);
  void forward(const Shared& request);
  void change(const Shared& request, const model::Directory& directory);
  void describe(const Shared& request, model::KeyspaceId keyspace);

  cluster::CacheLimits::Parts parts_;
  ChangeStreamRequests& others_;
  cluster::CacheLimits limits_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::admin
