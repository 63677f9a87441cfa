// The load generator: one event loop on one thread with three wire codecs (Redis, etcd, ZooKeeper),
// so that all systems are measured with the same client.
//
// In a closed loop, every client keeps `pipeline` requests in flight. In an open loop (with
// stages), requests are due at fixed times and latency counts from the due time, which avoids
// coordinated omission. Times are in nanoseconds unless a name says otherwise.
#pragma once

#include "base/histogram.h"
#include "base/replica_choice.h"
#include "base/result.h"
#include "platform/tls/credentials.h"

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::bench {

enum class WireProtocol : std::uint8_t { redis, etcd, zookeeper };
enum class Distribution : std::uint8_t { uniform, zipfian, sequential };
enum class YcsbWorkload : std::uint8_t { a, b, c, d, e, f };

// A constant-rate stage of an open loop.
struct RateStage {
  double rate = 0;     // operations per second over all clients, above 0
  double seconds = 0;  // ignored for the last stage, which runs until the end
};

struct LoadOptions {
  WireProtocol protocol = WireProtocol::redis;
  // HOST:PORT. Without `balance`, clients are assigned to endpoints round-robin, and move to the
  // next endpoint on failure. With `balance`, each client connects to all endpoints, and the policy
  // routes each request.
  std::vector<std::string> endpoints;
  std::optional<base::ChoicePolicy> balance;
  std::vector<std::uint32_t> weights;  // per endpoint, above zero; empty: equal weights
  // Redis Cluster: each client connects to all endpoints, and a request goes to the owner of its
  // key's hash slot.
  bool routes_by_slot = false;
  std::uint32_t clients = 64;
  std::uint32_t pipeline = 1;
  std::uint32_t value_bytes = 256;
  bool random_values = false;  // each write has a new value that does not compress
  std::uint64_t keys = 1'000'000;
  double read_ratio = 0.0;  // 0 = only writes, 1 = only reads
  Distribution distribution = Distribution::uniform;
  std::optional<YcsbWorkload> ycsb;  // replaces read_ratio and distribution
  double seconds = 10;
  double warmup_seconds = 0;
  std::vector<RateStage> stages;  // from the start of the warm-up on; empty = closed loop
  // How long a due request may wait for a free slot before it is dropped and counted as unsent.
  double backlog_seconds = 10;
  std::uint64_t seed = 1;
  // Allows stale reads instead of linearizable reads. Ostraka gets READONLY with this bound in
  // milliseconds. etcd uses serializable reads and ZooKeeper omits sync, both without a bound.
  std::optional<std::uint32_t> stale_ms;
  bool reads_any = false;     // with `stale_ms`: Ostraka's staleness is unbounded too
  bool measures_age = false;  // measure the staleness of reads; Redis only
  bool load_keys = false;     // write every key once, in order, instead of a timed run
  // A write-only run in which every write uses a new key, numbered from `keys`. Each acknowledged
  // write is read back afterwards.
  bool check_writes = false;
  // etcd: each write is a transaction that compares the key's last known revision.
  bool compares = false;
  // etcd: so many watches receive the writes. Each watches one key, or all keys by their prefix.
  std::uint32_t watchers = 0;
  bool watches_prefix = false;
  // Redis: a write counts as acknowledged once WAITAOF confirms that the primary and so many
  // replicas have synced it. The writes that a client sends together share one WAITAOF.
  std::optional<std::uint32_t> wait_aof;
  // Redis: sent in place of SET and GET, with __key__, __value__ and __random__ filled in.
  std::vector<std::string> command;
  std::string user;                             // Redis AUTH; empty: the default user
  std::string password;                         // Redis AUTH
  std::shared_ptr<const tls::Credentials> tls;  // null: plaintext
  std::uint32_t database = 0;                   // Redis SELECT; also selects a keyspace
};

struct EndpointReport {
  std::string endpoint;
  std::uint64_t operations = 0;  // acknowledged
};

// One second of the measured period.
struct SecondReport {
  std::uint64_t operations = 0;  // acknowledged
  std::uint64_t busy = 0;
  std::uint64_t errors = 0;
  std::uint64_t p50 = 0;  // latency of acknowledged operations, in nanoseconds
  std::uint64_t p99 = 0;
  std::uint64_t p999 = 0;
  std::uint64_t max = 0;
};

// A longer gap between acknowledged writes counts as an outage.
inline constexpr std::uint64_t kOutageGap = 100'000'000;

// The upper bounds of the buckets of AgeReport::reads. The last bucket has no bound.
inline constexpr std::array<std::uint64_t, 5> kAgeBarsMs{0, 1, 10, 100, 1'000};

// Read staleness: how long the returned value had been overwritten when the read was sent.
struct AgeReport {
  base::Histogram ages;
  std::array<std::uint64_t, kAgeBarsMs.size() + 1> reads{};
};

struct LoadReport {
  double seconds = 0;
  std::uint64_t operations = 0;
  std::uint64_t reads = 0;
  std::uint64_t writes = 0;
  std::uint64_t errors = 0;     // error replies other than busy
  std::uint64_t busy = 0;       // rejected temporarily, without effect
  std::uint64_t unsent = 0;     // open loop: dropped, or still waiting at the end
  std::uint64_t absent = 0;     // reads that found nothing; part of `reads`
  std::uint64_t conflicts = 0;  // writes whose comparison failed; not part of `operations`
  std::uint64_t events = 0;     // received by all watches together
  std::uint64_t disconnects = 0;
  std::string first_error;
  base::Histogram latency;  // all successful operations
  base::Histogram read_latency;
  base::Histogram write_latency;
  base::Histogram busy_latency;         // operations rejected as busy
  base::Histogram event_delay;          // from the start of a write to a watch's receipt of it
  std::uint64_t longest_write_gap = 0;  // nanoseconds between two acknowledged writes
  std::uint64_t write_outage = 0;       // the sum of such gaps above kOutageGap
  std::uint64_t client_cpu = 0;         // CPU time of this process, in nanoseconds
  std::uint64_t checked = 0;            // check_writes: acknowledged writes that were read back
  std::uint64_t lost = 0;               // checked writes that were missing
  std::uint64_t unchecked = 0;          // acknowledged writes that could not be read back in time
  std::optional<AgeReport> age;         // set with measures_age
  std::vector<SecondReport> per_second;
  std::vector<EndpointReport> endpoints;  // in the order of the options
};

// Blocks until the run ends. Errors: connection_refused if an endpoint is unreachable at the start;
// not_found if it lacks the database; permission_denied if it rejects the password or the staleness
// bound; invalid_argument.
[[nodiscard]] base::Result<LoadReport> run_load(const LoadOptions& options);

}  // namespace ostraka::bench
