// Flags, answers and bounds of the operations on fields of hashes that expire.
//
// Formats: docs/formats/command.md. Threads: constants.
#pragma once

#include <cstdint>

namespace ostraka::codec {

// Later deadlines become this one, the last that a file of Redis may have.
inline constexpr std::int64_t kFieldExpiryMax = (std::int64_t{1} << 48) - 1;

// Below these are the conditions: kExpireIf* of field_expire; of field_put kSetIfAbsent and
// kSetIfPresent, which have to hold for all fields, and kSetKeepTtl.
inline constexpr std::uint32_t kFieldFromNow = 16;  // times count from the log time
// field_expire, field_put: the fields get expiry_ms; without it they lose their deadlines.
inline constexpr std::uint32_t kFieldSetsExpiry = 32;
inline constexpr std::uint32_t kFieldValues = 64;    // field_expire answers with values or nil
inline constexpr std::uint32_t kFieldSeconds = 128;  // field_expiries: rounded up

// What field_expiries and field_expire say of a field. The numbers are those of Redis.
inline constexpr std::int64_t kFieldIsAbsent = -2;
inline constexpr std::int64_t kFieldHasNoExpiry = -1;
inline constexpr std::int64_t kFieldIsUnchanged = 0;  // a condition does not hold
inline constexpr std::int64_t kFieldIsChanged = 1;
inline constexpr std::int64_t kFieldIsRemoved = 2;  // the deadline has passed

}  // namespace ostraka::codec
