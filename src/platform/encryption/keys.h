// The key types of encryption at rest. Format: docs/formats/encryption.md.
//
// Threads: values.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::encryption {

inline constexpr std::size_t kKeyBytes = 32;

// A master key or a data key. Neither encrypts anything itself; they only derive FileKeys.
using Key = std::array<char, kKeyBytes>;
// The key of one file. XTS uses all of it, and the other modes use the first half.
using FileKey = std::array<char, 2 * kKeyBytes>;
// Identifies a key and reveals nothing about it.
using KeyId = std::uint64_t;

// As messages and `ostraka key` show it: 16 hexadecimal digits.
[[nodiscard]] std::string id_text(KeyId id);
[[nodiscard]] KeyId id_of(const Key& key);

}  // namespace ostraka::encryption
