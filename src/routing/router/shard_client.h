// Sends the node's own commands through the router: to one shard, or to all shards of keyspaces.
//
// Calls are independent and unordered. A call always waits, and its caller continues with no router
// code on the stack. Cancellation abandons the call, but a write may still take effect.
// Threads: one reactor. The router must outlive the calls; the client need not.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "codec/command/operation.h"
#include "model/ids.h"
#include "port/task/task.h"
#include "routing/router/router.h"

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

namespace ostraka::router {

class ClusterRouter;

// What a caller of call_all() reads from one shard's reply.
struct ShardReply {
  std::string upper = {};            // the shard's upper bound; empty for the last shard
  std::string repeats_because = {};  // continues "shard 7 ..."; empty: the shard is finished
};

// An idempotent request for every shard of some keyspaces. A shard may receive it more than once.
struct Broadcast {
  std::vector<model::KeyspaceId> keyspaces;
  // The operation is encoded at once. It may point into `position` and into the closure.
  std::function<codec::Operation(model::KeyspaceId keyspace, base::ByteView position)> encode;
  // An error counts like an error of the call.
  std::function<base::Result<ShardReply>(model::KeyspaceId keyspace, base::ByteView results)> read;
  base::Duration call_timeout = base::Duration::seconds(2);
  std::size_t in_flight_max = 256;
  bool retries_errors = true;  // false: the first error ends the broadcast
  // Receives the reason whenever a request must be repeated, such as "shard 7 does not answer".
  std::function<void(std::string reason)> on_repeat = {};
};

class ShardClient {
 public:
  using Results = base::Result<std::string>;

  // A plain router has no shard map, so call_all() finds a keyspace's shards one after the other.
  explicit ShardClient(Router& router) : router_(&router) {}
  explicit ShardClient(ClusterRouter& router);

  port::Task<Results> call(codec::CommandBuilder command, base::Instant deadline) const;
  // Encodes the operation before it returns.
  port::Task<Results> call(const codec::Operation& operation, base::Instant deadline) const;
  // These take an encoded command.
  port::Task<Results> read(std::string command, base::Instant deadline) const;
  port::Task<Results> write(std::string command, base::Instant deadline) const;

  // Each reply names the shard's upper bound, which is asked too. The broadcast therefore covers
  // every position, however stale the map is and whatever splits or merges meanwhile. It skips a
  // keyspace that the map knows to be dropped. It has no deadline; see port::until().
  port::Task<base::Status> call_all(Broadcast request) const;

 private:
  Router* router_;
  const ClusterRouter* cluster_ = nullptr;
};

}  // namespace ostraka::router
