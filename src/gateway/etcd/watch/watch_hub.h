// The watches of one etcd keyspace on one node.
//
// While it has watchers, the hub follows the keyspace's change log and hands each event to the
// watchers of its key. It works the same with and without a local replica. See README.md.
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "codec/etcd/command.h"
#include "gateway/etcd/call/keyspace_client.h"
#include "gateway/grpc/call.h"
#include "model/ids.h"
#include "port/executor.h"
#include "routing/router/router.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::gateway::etcd_api {

namespace watch {
class Dispatcher;
}

struct WatchOptions {
  model::KeyspaceId keyspace = {};
  std::uint64_t cluster_id = 0;
  std::uint64_t member_id = 0;

  // How often an idle watch with `progress_notify` is told the revision.
  base::Duration progress_interval = base::Duration::seconds(600);
  std::size_t watchers_per_stream_max = 100'000;
  std::size_t watchers_max = 500'000;
  std::size_t watched_key_bytes_max = std::size_t{64} << 20;  // the keys of all watchers
  std::size_t recent_bytes_max = std::size_t{4} << 20;        // the buffer of recent events
  std::size_t fragment_bytes = std::size_t{2} << 20;          // for watches with `fragment`
};

struct WatchStats {
  std::size_t streams = 0;
  std::size_t watchers = 0;
  std::size_t slow_watchers = 0;  // behind the hub
  std::size_t recent_bytes = 0;
  std::uint64_t events_sent = 0;
};

// The change that a ChangeWait waits for.
struct AwaitedChange {
  std::string key;
  std::string range_end = {};       // as in a RangeRequest; the range is not empty
  std::int64_t start_revision = 1;  // the first revision that counts; positive
  bool only_deletes = false;
};

// Destruction ends the wait, and is allowed within the callback.
class ChangeWait {
 public:
  ChangeWait() = default;
  ChangeWait(const ChangeWait&) = delete;
  ChangeWait& operator=(const ChangeWait&) = delete;
  virtual ~ChangeWait() = default;
};

class WatchHub {
 public:
  // The executor, the router and the client outlive the hub. Streams and waits may outlive it, and
  // then do nothing.
  WatchHub(port::Executor& executor, router::Router& router, KeyspaceClient& client,
           WatchOptions options);
  WatchHub(const WatchHub&) = delete;
  WatchHub& operator=(const WatchHub&) = delete;
  ~WatchHub();

  // The handler of a call of /etcdserverpb.Watch/Watch. It checks the permissions of `caller`, or
  // without one, of the call's credentials at its start.
  [[nodiscard]] std::unique_ptr<grpc::CallHandler> start_stream(
      grpc::Call& call, std::optional<etcd::Caller> caller = std::nullopt);

  // Calls `done` once, never from within this function: after the change, after a change of users
  // or roles, or if the hub cannot tell because the history is compacted or the keyspace is gone.
  // So read the keys again in `done`. The wait survives leader changes, has no deadline and checks
  // no permissions.
  [[nodiscard]] std::unique_ptr<ChangeWait> wait_for(AwaitedChange change, port::Closure done);

  [[nodiscard]] WatchStats stats() const;

 private:
  std::unique_ptr<watch::Dispatcher> dispatcher_;
};

}  // namespace ostraka::gateway::etcd_api
