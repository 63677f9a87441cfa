// The primitives of Redis' RDB format, shared by files and the payloads of DUMP and FUNCTION DUMP:
// lengths, strings and the trailing CRC-64.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::rdb {

// The version written: that of Redis 7.0.
inline constexpr std::uint16_t kVersion = 10;
// The version written for payloads of hashes with field expiries: that of Redis 7.4.
inline constexpr std::uint16_t kVersionWithFieldExpiry = 12;
// The newest version read: that of Redis 8.8. An unknown value type fails when it is encountered.
inline constexpr std::uint16_t kVersionNewest = 14;
// The version of Valkey 9, which is also read.
inline constexpr std::uint16_t kVersionOfValkey = 80;

// Type bytes from 22 on have different meanings in Redis and Valkey 9.
enum class Dialect : std::uint8_t { redis, valkey };

void append_length(std::uint64_t length, std::string& out);
void append_string(base::ByteView text, std::string& out);
// Ends a payload with the version and the checksum.
void append_footer(std::string& payload, std::uint16_t version = kVersion);

// Returns the payload without its footer; none if it is corrupt or its version is too new.
[[nodiscard]] std::optional<base::ByteView> read_footer(base::ByteView payload);
// Determined by the version in the footer.
[[nodiscard]] Dialect dialect_of(base::ByteView payload);
[[nodiscard]] std::uint64_t read_length(base::Reader& in);
// Also decodes integer and LZF encodings. None if the string is corrupt or exceeds `bytes_max`.
[[nodiscard]] std::optional<std::string> read_string(base::Reader& in, std::size_t bytes_max);

// Reflected CRC-64 with the Jones polynomial. `before` is the checksum of the preceding bytes.
[[nodiscard]] std::uint64_t checksum(base::ByteView bytes, std::uint64_t before = 0);

}  // namespace ostraka::rdb
