// A hash whose fields expire, of either dialect, written again as Redis 7.4 does.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "rdb/encoding.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace ostraka::rdb {

// Gives the deadline that stands for this one, both in ms since 1970.
using ExpiryMapper = std::function<std::int64_t(std::int64_t ms)>;

// With its form in front. Nothing: it is no such hash, is damaged, or its strings have more bytes
// than that.
[[nodiscard]] std::optional<std::string> rewrite_hash_with_expiries(
    std::uint8_t form, base::ByteView value, Dialect dialect, std::size_t bytes_max,
    const ExpiryMapper& change = std::identity());

}  // namespace ostraka::rdb
