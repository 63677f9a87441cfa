// Settings and outcomes of replica consistency checks: docs/design/0028. Values only.
#pragma once

#include "base/time.h"

#include <cstdint>
#include <string>

namespace ostraka::cluster {

struct ConsistencyOptions {
  // A shard that has changed since its last check is checked once per interval. Zero: no background
  // checks.
  base::Duration interval = base::Duration::seconds(86'400);
  // The same for a shard that has not changed. A check wakes a quiesced shard, so this must stay
  // well above the ten seconds after which it quiesces again.
  base::Duration idle_interval = base::Duration::seconds(std::int64_t{7} * 86'400);
  // A node's total read rate for checksums. Higher rates finish checks sooner, but take more
  // reactor and disk time from clients. Neither may be zero.
  std::uint64_t background_bytes_per_second = 8U << 20;
  std::uint64_t requested_bytes_per_second = 64U << 20;
};

enum class CheckOutcome : std::uint8_t {
  consistent,  // every replica has the same checksum
  incomplete,  // no difference was seen, but some replica or some data was not compared
  mismatch,    // at least two replicas differ
};

// What consistency checks have found about this node's replicas.
struct ConsistencyFacts {
  std::string state = "ok";  // or "mismatch" (no majority), "diverged" (being rebuilt)
  std::string detail = {};   // one line per shard
  std::uint64_t quarantined = 0;
};

}  // namespace ostraka::cluster
