// Flags, results and limits of the operations on hash fields with a TTL.
//
// Format: docs/formats/command.md. Threads: constants.
#pragma once

#include <cstdint>

namespace ostraka::codec {

// Later expiry times are clamped to this value, the maximum in a Redis RDB file.
inline constexpr std::int64_t kFieldExpiryMax = (std::int64_t{1} << 48) - 1;

// The lower bits are conditions: kExpireIf* for field_expire; kSetKeepTtl, kSetIfAbsent and
// kSetIfPresent for field_put, where the last two must hold for all fields.
inline constexpr std::uint32_t kFieldFromNow = 16;  // times are relative to the log time
// field_expire, field_put: sets the fields' expiry to expiry_ms. Without it their TTL is removed.
inline constexpr std::uint32_t kFieldSetsExpiry = 32;
inline constexpr std::uint32_t kFieldValues = 64;    // field_expire returns values or nil
inline constexpr std::uint32_t kFieldSeconds = 128;  // field_expiries: rounded up

// The per-field results of field_expiries and field_expire. The numbers match Redis.
inline constexpr std::int64_t kFieldIsAbsent = -2;
inline constexpr std::int64_t kFieldHasNoExpiry = -1;
inline constexpr std::int64_t kFieldIsUnchanged = 0;  // a condition does not hold
inline constexpr std::int64_t kFieldIsChanged = 1;
inline constexpr std::int64_t kFieldIsRemoved = 2;  // the expiry is in the past

}  // namespace ostraka::codec
