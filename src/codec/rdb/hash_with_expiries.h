// Rewrites a hash with field expiries, from either dialect, in the format of Redis 7.4.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/rdb/encoding.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace ostraka::rdb {

// Maps an expiry to its replacement, both in Unix milliseconds.
using ExpiryMapper = std::function<std::int64_t(std::int64_t ms)>;

// The result begins with the type byte. None if the value is not such a hash, is corrupt, or its
// strings exceed `bytes_max`.
[[nodiscard]] std::optional<std::string> rewrite_hash_with_expiries(
    std::uint8_t form, base::ByteView value, Dialect dialect, std::size_t bytes_max,
    const ExpiryMapper& change = std::identity());

}  // namespace ostraka::rdb
