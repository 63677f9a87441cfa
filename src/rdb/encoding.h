// Pieces of Redis' RDB format that files and the payloads of DUMP and FUNCTION DUMP are made of:
// lengths, strings, and a CRC-64 at the end.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::rdb {

// What is written: as Redis 7.0 does.
inline constexpr std::uint16_t kVersion = 10;
// But for payloads of hashes whose fields expire: as Redis 7.4 does.
inline constexpr std::uint16_t kVersionWithFieldExpiry = 12;
// What is read: as Redis does up to 8.8. Unknown forms of a value are refused where they stand.
inline constexpr std::uint16_t kVersionNewest = 14;
// And as Valkey 9 does.
inline constexpr std::uint16_t kVersionOfValkey = 80;

// From 22 on, forms of values mean one thing to Redis and another to Valkey 9.
enum class Dialect : std::uint8_t { redis, valkey };

void append_length(std::uint64_t length, std::string& out);
void append_string(base::ByteView text, std::string& out);
// Ends a payload: the version, and the checksum of everything.
void append_footer(std::string& payload, std::uint16_t version = kVersion);

// What stands before the footer; nothing: it is damaged, or of a later version than this.
[[nodiscard]] std::optional<base::ByteView> read_footer(base::ByteView payload);
// By the version in its footer.
[[nodiscard]] Dialect dialect_of(base::ByteView payload);
[[nodiscard]] std::uint64_t read_length(base::Reader& in);
// It may be written as an integer, or compressed (LZF). Nothing: damaged, or longer than that.
[[nodiscard]] std::optional<std::string> read_string(base::Reader& in, std::size_t bytes_max);

// CRC-64 with Jones' polynomial, reflected; `before` is that of what stands in front.
[[nodiscard]] std::uint64_t checksum(base::ByteView bytes, std::uint64_t before = 0);

}  // namespace ostraka::rdb
