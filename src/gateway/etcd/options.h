// The settings and the statistics of the etcd services of one keyspace.
#pragma once

#include "base/budget.h"
#include "base/time.h"
#include "model/ids.h"
#include "port/secrets.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>

namespace ostraka::gateway::etcd_api {

struct Options {
  model::KeyspaceId keyspace = {};
  port::Secrets* secrets = nullptr;  // required; must outlive the executor
  // For each command. A shorter time fails calls during an election that would have succeeded.
  base::Duration request_timeout = base::Duration::seconds(7);
  // Streams with the metadata `hasleader` end after this long without a leader.
  base::Duration no_leader_max = base::Duration::seconds(3);
  // How often an idle watch with `progress_notify` is told the revision.
  base::Duration progress_interval = base::Duration::seconds(600);
  // etcd's default. A request is in one log entry, so a higher limit delays other clients' writes.
  std::size_t request_bytes_max = std::size_t{3} << 19;
  // etcd's default. The store has its own upper limit.
  std::size_t txn_operations_max = 128;
  // The keys and values in one response, which is built in memory. It also limits the results of
  // all reads that complete in one reactor turn.
  std::size_t response_bytes_max = std::size_t{256} << 20;
  // Limits all responses under construction on the node. Must outlive the server; null: no limit.
  base::Budget* response_budget = nullptr;
  // Renewals that one keep-alive stream may have in flight; the stream then pauses.
  std::size_t renewals_per_stream_max = 256;
  // The common names of the client certificates that may make calls. Empty: all.
  std::set<std::string, std::less<>> client_names = {};
  // Whether this node knows that its cluster is not the primary of its pair.
  std::function<bool()> is_standby = [] { return false; };
  // Whether the keyspace is above its size limit.
  std::function<bool()> is_full = [] { return false; };
};

// Counters since the start.
struct Stats {
  std::uint64_t refused = 0;  // by a size limit, for lack of a leader, or while draining
  std::uint64_t reads = 0;    // commands sent to the shard
  std::uint64_t writes = 0;
  std::uint64_t pending_writes = 0;  // of those, the writes that have no outcome yet
  std::uint64_t unknown_outcomes = 0;
  std::uint64_t count_cache_hits = 0;  // pages whose `count` needed no scan of the whole range
};

}  // namespace ostraka::gateway::etcd_api
