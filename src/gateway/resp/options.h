// Settings of the Redis gateway. Every number is a bound that a client cannot exceed.
#pragma once

#include "base/time.h"
#include "codec/resp/resp_parser.h"
#include "gateway/auth/users.h"
#include "gateway/resp/acl/command_catalog.h"
#include "port/interpreter.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <string>

namespace ostraka::gateway::resp {

class ClusterView;  // cluster_view.h
class Channels;     // channels.h
class Tracking;     // tracking.h

// Bounds on one connection.
struct ConnectionLimits {
  codec::RespLimits requests;
  // Of a key or a channel's name; beyond, the command is refused. Lower: longer keys that are
  // stored can no longer be named; higher: each may take so much memory wherever it is kept.
  std::size_t key_bytes_max = 64U << 10;
  // Commands whose reply has not left: beyond, no further request is read.
  std::uint32_t in_flight_max = 1024;
  // One connection that is nearly alone may come up to so many more cheap ones, while its answers
  // take less than `quick_answer`: a long pipeline then does not stand still for each commit.
  // Longer: others may find so long a queue; it stays below router::RouterOptions::queue_time_max.
  std::uint32_t in_flight_alone = 3072;
  base::Duration quick_answer = base::Duration::milliseconds(15);
  // Commands that one connection may bring in one turn before others get theirs.
  std::uint32_t commands_per_turn_max = 128;
  // Beyond, WATCH is refused. Higher: one EXEC may have more keys to compare while others wait.
  std::uint32_t watched_keys_max = 4096;
  // Beyond, a further one is refused. Higher: one client can hold more memory.
  std::size_t subscriptions_max = 1'000'000;
  // Queued by MULTI; beyond, the command is refused. Higher: more memory for one client, and larger
  // log entries, behind which other writes wait.
  std::size_t transaction_bytes_max = 64U << 20;
  // From OSTRAKA.BEGIN on; then the transaction fails. Longer: a client that has forgotten one
  // holds its writes in memory for so long.
  base::Duration open_transaction_max = base::Duration::seconds(60);
  // Replies that the client has not taken. Requests are read on while what they will add fits;
  // beyond, or after `stall` in which the client neither sent nor took anything, the connection is
  // cut.
  std::size_t output_bytes_max = 256U << 20;
  base::Duration output_stall = base::Duration::seconds(60);
  // The same for what MONITOR shows: beyond, the connection is cut.
  std::size_t monitor_bytes_max = 16U << 20;
  // A command that has begun to arrive must bring this many bytes (or its end) in each window.
  base::Duration progress_window = base::Duration::seconds(10);
  std::uint32_t progress_bytes_min = 1024;
  // With a password: how long a connection may stay without having given it.
  base::Duration authentication_max = base::Duration::seconds(60);
};

// Longer than any command takes.
inline constexpr base::Duration kNeverSlow =
    base::Duration::nanoseconds(std::numeric_limits<std::int64_t>::max());

// Redis' hash-max-listpack-entries and its kind, with their defaults: for CONFIG alone.
struct EncodingLimits {
  std::int64_t hash_entries = 512;
  std::int64_t hash_value = 64;
  std::int64_t list_depth = 0;
  std::int64_t list_size = -2;
  std::int64_t set_entries = 512;
  std::int64_t stream_bytes = 4096;
  std::int64_t stream_entries = 100;
  std::int64_t zset_entries = 128;
  std::int64_t zset_value = 64;
};

struct Options {
  // An address that speaks Redis Cluster, with one keyspace; outlives the server. Null: an ordinary
  // address, with databases.
  const ClusterView* cluster = nullptr;
  // The language of scripts; outlives the server. Null: it runs none.
  port::Interpreter* interpreter = nullptr;
  // Shared by all servers of a node, and with the other nodes; outlives the server. Null: the
  // server has channels of its own.
  Channels* channels = nullptr;
  // The same: who keeps copies. Null: the server has its own, and is told of no write.
  Tracking* tracking = nullptr;
  // Keys of which is known who has a copy (tracking-table-max-keys); 0: as many as have room.
  std::size_t tracked_keys_max = 1'000'000;
  std::string password;  // of the default user; empty: none is asked for
  // Shared by all servers of a node: whoever loads it again changes them all.
  std::shared_ptr<auth::Users> users = std::make_shared<auth::Users>(command_catalog());
  // So many bytes that nobody can guess, for ACL GENPASS. None: it makes no passwords.
  std::function<std::string(std::size_t)> generate_secret = {};
  // When the executor last stopped waiting: what lies before is no command's own time. None: all
  // time counts.
  std::function<base::Instant()> turn_began = {};
  // Beyond, a connection is told so and closed. Higher: more files and memory, 1.4 KB for each
  // silent one.
  std::uint32_t clients_max = 10'000;
  // A connection that is silent this long is closed; zero: never (Redis' `timeout`).
  base::Duration idle_max;
  // Every command ends within this time in success, failure or "unknown". Shorter than an election:
  // commands fail that the next leader would have done. Longer: clients of a cluster without a
  // leader wait for nothing.
  base::Duration call_deadline = base::Duration::seconds(5);
  // Stopping: how long a silent connection may still bring a command, which is refused in words.
  // Longer: a stop takes longer; shorter: more clients see a broken connection.
  base::Duration drain_grace = base::Duration::milliseconds(200);
  // READONLY: how stale a read may be. Lower: followers ask their leader more often, and refuse
  // sooner.
  base::Duration readonly_staleness_max = base::Duration::milliseconds(500);
  ConnectionLimits connection;
  // What all clients together may leave half done: gateway/memory. Lower: clients with large values
  // wait for each other, and stalled ones are cut sooner.
  std::size_t memory_bytes_max = 512U << 20;
  // Keys examined by one SCAN call, whatever COUNT says. Higher: fewer calls for a walk, larger
  // answers.
  std::uint32_t scan_keys_max = 10'000;
  // A stored SCAN cursor lives this long after it was last handed out. Shorter: slow walks fail;
  // longer: more are stored.
  base::Duration cursor_lifetime = base::Duration::seconds(3600);
  // Attempts of commands that compute from what they read (INCRBYFLOAT) before they answer BUSY.
  // Higher: on a hot key more succeed, and later.
  std::uint32_t attempts_max = 64;
  // Commands that take so long are in SLOWLOG, where this many stay at most.
  base::Duration slow_log_from = base::Duration::milliseconds(10);
  std::size_t slow_log_entries_max = 128;
  // And those that take so long are events for LATENCY.
  base::Duration latency_event_from = kNeverSlow;
  EncodingLimits encoding_limits;
  std::uint64_t seed = 1;  // RANDOMKEY
};

}  // namespace ostraka::gateway::resp
