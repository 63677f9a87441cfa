// What a member says of its leaderless keyspaces: to all, as its value in gossip, and to whoever
// pings it, as a testimony. Formats: docs/formats/leaderless.md.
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

// It may be late, second-hand, and of an earlier life of the member.
struct Report {
  std::uint64_t epoch = 0;
  bool is_filled = false;  // it has what it is to own
  bool has_hints = false;  // records of partitions of others; or it cannot tell
  bool is_listed = false;  // its clients can choose the keyspace
  friend bool operator==(const Report&, const Report&) = default;
};
using Reports = std::map<model::KeyspaceId, Report>;

// As many as a value of gossip holds; kKeyspacesMax fit.
[[nodiscard]] std::string encode(const Reports& reports);
// Empty when it is malformed or of a later version.
[[nodiscard]] Reports parse_reports(base::ByteView value);

// Of one keyspace and epoch.
struct StabilityReport {
  std::int64_t wall_ms = 0;
  // By its own clock it has been running for so long without a stray. None: it has some.
  std::optional<base::Duration> stable_for = {};
  friend bool operator==(const StabilityReport&, const StabilityReport&) = default;
};

[[nodiscard]] std::string encode(const StabilityReport& stability_report);
// What is malformed testifies to no calm.
[[nodiscard]] StabilityReport parse_stability_report(base::ByteView body);

}  // namespace ostraka::leaderless
