// The checksums that replicas report in a consistency check, and the verdict derived from them. The
// JSON fields are in docs/formats/admin_frame.md.
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "cluster/consistency/check_types.h"
#include "model/ids.h"
#include "model/membership.h"
#include "storage/kv/checksum.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::cluster {

struct ReplicaChecksum {
  std::uint64_t version = kv::kChecksumVersion;
  model::LogIndex index;
  kv::Checksum sum;
  friend bool operator==(const ReplicaChecksum&, const ReplicaChecksum&) = default;
};

// The answer to a poll. None: the replica is still computing.
[[nodiscard]] std::string encode_checksum(const std::optional<ReplicaChecksum>& checksum);
// Errors: malformed.
[[nodiscard]] base::Result<std::optional<ReplicaChecksum>> decode_checksum(base::ByteView text);

struct CheckedReplica {
  model::NodeId node;
  std::string name;
  std::optional<ReplicaChecksum> checksum = {};
  std::string problem = {};  // why there is no checksum
};

enum class ReplicaVerdict : std::uint8_t {
  unchecked,  // it gave no checksum that can be compared
  agrees,     // with all other checksums, or with the majority
  disputed,   // checksums differ and no majority exists: only reported
  diverged,   // it differs from an agreeing majority: taken out of service and rebuilt
};

struct CheckVerdict {
  CheckOutcome outcome = CheckOutcome::incomplete;
  model::LogIndex index;
  std::vector<ReplicaVerdict> replicas;  // in the order of the input
  std::string text;                      // human-readable summary
};

// A majority is a set of equal checksums that holds more than half of the voters (of both sets in a
// joint configuration) and outnumbers all replicas that differ from it, learners included.
[[nodiscard]] CheckVerdict compare_checksums(const model::Configuration& members,
                                             const std::vector<CheckedReplica>& replicas);

[[nodiscard]] const char* outcome_name(CheckOutcome outcome);
[[nodiscard]] const char* verdict_name(ReplicaVerdict verdict);

}  // namespace ostraka::cluster
