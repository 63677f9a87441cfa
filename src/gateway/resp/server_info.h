// Information about the node that the gateway reports in INFO, HELLO and WAIT. The composition root
// supplies it.
//
// Threads: called on the gateway's reactor; must not block.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "model/replication.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::kv {
class Dump;
struct CountedKeys;
}  // namespace ostraka::kv

namespace ostraka::gateway::resp {

inline constexpr std::uint32_t kDatabases = 16;

// Redis database n is keyspace n + 1.
[[nodiscard]] inline model::KeyspaceId keyspace_of(std::uint32_t database) {
  return model::KeyspaceId(database + 1);
}

// Returns nullopt if the keyspace is not one of databases 0 to 15 in the meta shard.
[[nodiscard]] inline std::optional<std::uint32_t> database_of(model::KeyspaceId keyspace) {
  const std::uint32_t database = keyspace.value() - 1;
  return database < kDatabases ? std::optional(database) : std::nullopt;
}

struct ServerFacts {
  std::string version;  // of Ostraka
  std::string node_name;
  std::string run_id;       // 40 hexadecimal digits, different for each start
  std::string role;         // "leader", "follower", "candidate" …
  std::string leader_name;  // empty when unknown
  std::string executable;
  std::string config_file;
  std::uint64_t process_id = 0;
  std::uint64_t uptime_seconds = 0;
  std::uint64_t memory_bytes = 0;
  std::uint64_t memory_peak_bytes = 0;
  std::uint64_t machine_memory_bytes = 0;
  std::uint64_t expired_keys = 0;  // in all replicas on this node, since the start
  std::uint32_t nodes = 1;
  // Replicas besides the leader that have every acknowledged write: the quorum size minus one.
  std::uint32_t acknowledging_replicas = 0;
  double cpu_user_seconds = 0;
  double cpu_system_seconds = 0;
  double reactor_user_seconds = 0;  // the reactor's share of the CPU time
  double reactor_system_seconds = 0;
};

// The cluster's part in standby replication, as this node knows it.
struct StandbyFacts {
  bool is_paired = false;
  bool is_primary = true;
  bool has_copy = false;  // a standby whose copy is consistent
  // Unless `is_primary`: a node of the other cluster.
  std::string primary_host = {};
  std::uint16_t primary_port = 0;
};

// Log time never goes back, so it stays ahead for long after a wrong clock has been corrected.
struct LogTimeLead {
  base::WallTime wall;  // by this node's clock, or by the majority's if that clock is fenced
  base::Duration lead;
};
// The parameter of CONFIG SET that says what an absolute expiry time means meanwhile.
inline constexpr std::string_view kAbsoluteTimes = "ostraka-absolute-times";

// How ACL rules refer to a keyspace.
struct KeyspaceNames {
  std::uint32_t database = 0;
  std::string_view name;  // valid until the reactor's next turn
};

struct DatabaseFacts {
  std::uint64_t keys = 0;
  std::uint64_t expiring = 0;
  std::uint64_t mean_ttl_ms = 0;  // of the keys with a TTL
};

struct ScriptFacts {
  std::uint64_t loaded = 0;
  std::uint64_t functions = 0;
  std::uint64_t libraries = 0;
};
// The key ranges of the meta shard that are counted for these figures, in the same order.
[[nodiscard]] std::vector<kv::CountedKeys> keys_of_scripts();

// Requests a dump of databases 0 to 15 that includes every write acknowledged before the first
// take().
class DumpRequest {
 public:
  DumpRequest() = default;
  DumpRequest(const DumpRequest&) = delete;
  DumpRequest& operator=(const DumpRequest&) = delete;
  virtual ~DumpRequest() = default;
  // An error explains why the dump is not ready; the call may be retried.
  [[nodiscard]] virtual base::Result<std::unique_ptr<kv::Dump>> take() = 0;
};

// Opaque identifiers that can only be compared for equality.
struct ProcessNames {
  std::uint64_t cluster = 0;
  std::uint64_t process = 0;  // different for each start of each node
};

// Remembers which shards one connection has written, for WAIT and OSTRAKA.LAST.
class WriteTracker {
 public:
  WriteTracker() = default;
  WriteTracker(const WriteTracker&) = delete;
  WriteTracker& operator=(const WriteTracker&) = delete;
  // Calls no pending callback.
  virtual ~WriteTracker() = default;

  // A command that may write is about to be submitted.
  virtual void note(base::ByteView command) = 0;
  // How many replicas besides the leader are known to have every acknowledged write.
  [[nodiscard]] virtual std::uint32_t known_replicas() = 0;
  // Whether a client that wants this many replicas needs await_replicas().
  [[nodiscard]] virtual bool has_to_ask(std::int64_t wanted) = 0;
  // Calls `done` in a later turn, when `wanted` replicas (or all replicas) have every write, or at
  // the deadline. Requires that the writes have completed and that no other wait is in progress.
  virtual void await_replicas(std::int64_t wanted, base::Instant deadline,
                              std::move_only_function<void(std::uint32_t)> done) = 0;
  // If the last write used chain replication, who acknowledged it: "all", "backups" or "primary".
  [[nodiscard]] virtual std::string_view quorum_of_last_chain_write() = 0;
};

class ServerInfo {
 public:
  ServerInfo() = default;
  ServerInfo(const ServerInfo&) = delete;
  ServerInfo& operator=(const ServerInfo&) = delete;
  virtual ~ServerInfo() = default;

  [[nodiscard]] virtual ServerFacts facts() = 0;
  // The cluster version, checked for each command that depends on it. None: the cluster has not
  // started yet.
  [[nodiscard]] virtual model::ClusterVersion cluster_version() {
    return model::kClusterVersionNewest;
  }
  // The node has just started and may not know the version yet.
  [[nodiscard]] virtual bool is_catching_up() { return false; }
  [[nodiscard]] virtual ProcessNames process_names() { return {}; }
  [[nodiscard]] virtual StandbyFacts standby() { return {}; }
  [[nodiscard]] virtual std::string_view consensus_engine(model::KeyspaceId /*keyspace*/) {
    return "raft";
  }
  // Returns nullopt if there is no such keyspace.
  [[nodiscard]] virtual std::optional<model::Replication> replication_of(
      model::KeyspaceId /*keyspace*/) {
    return model::Replication();
  }
  // Returns nullopt if the directory has no record of the keyspace.
  [[nodiscard]] virtual std::optional<KeyspaceNames> names_of(model::KeyspaceId /*keyspace*/) {
    return std::nullopt;
  }
  // Why the router would refuse a command now because of standby replication. For clients that wait
  // without a call in flight.
  [[nodiscard]] virtual base::Status check_access(model::KeyspaceId /*keyspace*/,
                                                  bool /*is_write*/) {
    return {};
  }
  // The sorted numbers of the databases that a restore is loading. Called for each command.
  [[nodiscard]] virtual std::span<const std::uint32_t> closed_databases() { return {}; }
  // Replaces that list on all nodes. Calls `done` within a time limit.
  virtual void close_databases(const std::vector<std::uint32_t>& /*numbers*/,
                               std::move_only_function<void(base::Status)>&& done) {
    done(base::fail(base::ErrorCode::unsupported, "this server has no directory"));
  }
  // Null: ServerFacts::acknowledging_replicas holds for all writes.
  [[nodiscard]] virtual std::unique_ptr<WriteTracker> track_writes() { return nullptr; }
  // Kills the scripts that run on shards that this node leads. Returns false if there are none.
  virtual bool kill_scripts() { return false; }
  // For INFO keyspace: statistics of databases 0, 1, …, as far as they are known without a scan.
  [[nodiscard]] virtual std::vector<DatabaseFacts> databases() { return {}; }
  [[nodiscard]] virtual ScriptFacts scripts() { return {}; }
  [[nodiscard]] virtual base::Result<std::unique_ptr<DumpRequest>> ask_for_dump() {
    return base::fail(base::ErrorCode::unsupported, "this server has no copy of the data");
  }
  // Fails if a flush or a swap of the keyspace would destroy the data of other keyspaces.
  [[nodiscard]] virtual base::Status check_flush(model::KeyspaceId /*keyspace*/) { return {}; }
  // None unless log time is seconds ahead of the clocks.
  [[nodiscard]] virtual std::optional<LogTimeLead> log_time_lead() { return std::nullopt; }
  // Whether kAbsoluteTimes is `wall`. It is kept here, because scripts need it too.
  [[nodiscard]] virtual bool uses_wall_times() { return false; }
  virtual void use_wall_times(bool /*uses*/) {}
};

}  // namespace ostraka::gateway::resp
