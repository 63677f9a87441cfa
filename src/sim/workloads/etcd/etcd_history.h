// What the clients of an etcd keyspace have seen, and the checks of it.
//
// One watch of all keys, the audit, supplies a candidate for the committed change log. The checks
// show that this log explains every response and respects real time. It is then a linearization, so
// no search is needed, and every other watch must agree with it. Threads: values.
#pragma once

#include "base/time.h"
#include "codec/etcd/internal_messages.h"
#include "codec/etcd/messages.h"
#include "sim/client.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

// The lease of a LeaseHolder, which shares the keyspace but is not part of the history.
inline constexpr std::int64_t kHeldLease = 1'000'000;

struct EtcdOperation {
  enum class Kind : std::uint8_t {
    read,    // of [key, end), at `revision` if that is not 0
    put,     // of `key`
    remove,  // of [key, end)
    swap,  // if `key` has the mod_revision `revision`, puts `key` and then `end`; else reads `key`
  };
  Kind kind = Kind::read;
  std::string key = {};
  std::string end = {};
  std::string value = {};  // unique
  std::int64_t revision = 0;
  std::int64_t lease = 0;
  std::int64_t floor = 0;  // the highest revision that any client had seen before the call

  Outcome outcome = Outcome::unknown;
  base::Instant returned = {};
  std::int64_t header_revision = 0;
  bool has_written = false;
  std::vector<etcd::KeyValue> kvs = {};  // that it read, or that a put or a removal replaced
};

// One watch, from its creation to the end of its stream.
struct EtcdWatchRecord {
  // A response has said that the watch is complete up to a revision.
  struct Claim {
    std::int64_t revision = 0;
    std::size_t events = 0;  // received until then
  };
  etcd::WatchCreateRequest request = {};
  std::int64_t first = 0;  // the first revision; 0 until a watch from "now" is created
  std::vector<etcd::Event> events = {};
  std::vector<Claim> claims = {};
};

struct EtcdLeaseRecord {
  base::Duration ttl = {};
  base::Instant renewed = {};  // when its last acknowledged grant or renewal was sent
  base::Instant seen_gone = base::Instant::never();
};

// A complete backup. The times are those of the request that chose its snapshot timestamp.
struct EtcdBackupRecord {
  std::int64_t floor = 0;  // the highest revision that any client had seen before the request
  base::Instant sent = {};
  std::map<std::int64_t, EtcdLeaseRecord> known_leases = {};  // when it was sent
  base::Instant returned = {};
  std::size_t operations_begun = 0;  // when it returned
  std::int64_t last_lease = 0;       // likewise
  // What a restore would load. A store that was never written has no rows and is at revision 1.
  etcd::LoadRequest content = {.revision = 1};
};

// Consecutive revisions of the audit. Unsafe recovery starts another segment.
struct EtcdLogSegment {
  std::int64_t base_revision = 0;
  std::vector<etcd::KeyValue> base = {};                 // the keys at that revision
  std::vector<std::vector<etcd::Event>> revisions = {};  // from base_revision + 1 on
  std::vector<base::Instant> arrivals = {};              // for each of them

  [[nodiscard]] std::int64_t last() const {
    return base_revision + static_cast<std::int64_t>(revisions.size());
  }
};

struct EtcdHistory {
  std::vector<EtcdLogSegment> log;
  std::vector<EtcdOperation> operations;
  std::vector<EtcdWatchRecord> watches;
  std::vector<EtcdBackupRecord> backups;
  std::map<std::int64_t, EtcdLeaseRecord> leases;  // by ID; only acknowledged grants
  std::int64_t last_lease = 0;                     // the highest ID that a client has asked for
  std::int64_t highest_seen = 0;                   // by any client
  std::int64_t compaction_asked = 0;               // the highest; it may not have taken effect
  std::int64_t compacted = 0;                      // the highest acknowledged
};

struct EtcdTolerances {
  base::Duration lease_slack = {};  // by which clock faults may shorten a lease
  base::Duration watch_delay = {};  // from an acknowledgement to the audit's event; zero: any
};

// Returns the first violation; empty if there is none.
[[nodiscard]] std::string check_etcd_history(const EtcdHistory& history,
                                             const EtcdTolerances& tolerances);

}  // namespace ostraka::sim::internal
