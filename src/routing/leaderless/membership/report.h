// What a member reports about its leaderless keyspaces: a Report to all members as its gossip
// value, and a StabilityReport directly to each node that pings it. Format:
// docs/formats/leaderless.md.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "model/ids.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace ostraka::leaderless {

// May be stale, second-hand, or from before the member's restart.
struct Report {
  std::uint64_t epoch = 0;
  bool is_filled = false;  // it has the data of all partitions that it will own
  bool has_hints = false;  // it has records that it does not own, or cannot tell
  bool is_listed = false;  // its clients can select the keyspace
  friend bool operator==(const Report&, const Report&) = default;
};
using Reports = std::map<model::KeyspaceId, Report>;

// Encodes as many reports as fit into a gossip value, which is at least kKeyspacesMax.
[[nodiscard]] std::string encode(const Reports& reports);
// Empty if the value is malformed or from a later version.
[[nodiscard]] Reports parse_reports(base::ByteView value);

// For one keyspace and epoch.
struct StabilityReport {
  std::int64_t wall_ms = 0;
  // How long the member has been running without hints, by its own clock. Unset: it has hints.
  std::optional<base::Duration> stable_for = {};
  friend bool operator==(const StabilityReport&, const StabilityReport&) = default;
};

[[nodiscard]] std::string encode(const StabilityReport& stability_report);
// A malformed body yields a report of no stability.
[[nodiscard]] StabilityReport parse_stability_report(base::ByteView body);

}  // namespace ostraka::leaderless
