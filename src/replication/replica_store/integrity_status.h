// What a store reports about scrubbing and about diverged replicas. Values only.
#pragma once

#include "model/ids.h"

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::store {

// Progress of the background scrub of all stored data.
struct ScrubStatus {
  std::uint64_t bytes = 0;       // read since the start
  std::uint64_t passes = 0;      // completed
  std::uint64_t pass_bytes = 0;  // of the current pass
  std::uint64_t damages = 0;     // found
};

// Inside the data directory. The store never deletes anything in it but its own marker files.
inline constexpr const char* kQuarantineFolder = "quarantine";

// A replica that is out of service until it has been rebuilt.
struct DivergedReplica {
  model::ShardId shard;
  std::string reason;
  std::string progress;  // what the rebuild is doing or waiting for
};

struct QuarantineStatus {
  std::vector<DivergedReplica> diverged;
  std::uint64_t folders = 0;  // saved replicas in kQuarantineFolder
  std::uint64_t rebuilt = 0;  // since the start
};

}  // namespace ostraka::store
