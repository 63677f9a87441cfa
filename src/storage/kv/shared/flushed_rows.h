// Removes the local rows that a shard's tables have, in bounded steps.
//
// Threads: the shard's reactor, while no write of the shard is in flight.
#pragma once

#include "base/result.h"
#include "port/engine.h"
#include "storage/tables/key_range.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {

struct DropStep {
  std::uint64_t kept_bytes = 0;
  std::optional<std::string> next = {};  // the table key of the next step; none: done
};

// After an error, the step can be repeated.
[[nodiscard]] base::Result<DropStep> drop_rows_up_to(std::uint64_t version, port::Engine& local,
                                                     const std::vector<tables::KeyRange>& ranges,
                                                     const std::string& from);

}  // namespace ostraka::kv
