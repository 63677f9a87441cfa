// HyperLogLog arithmetic as in Redis 7.0: the register of an element, and the cardinality estimate
// from the ranks of all registers.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/types/hyperloglog.h"

#include <array>
#include <cstdint>

namespace ostraka::gateway::resp {

[[nodiscard]] codec::HllUpdate hll_update_of(base::ByteView element);

// How many registers have each rank.
using RegisterHistogram = std::array<std::int64_t, codec::kHllRanks>;
[[nodiscard]] std::int64_t estimate_cardinality(const RegisterHistogram& counts);

}  // namespace ostraka::gateway::resp
