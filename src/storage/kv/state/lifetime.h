// Computes when a key expires and when expiry next has work to do on it, from the key's own expiry
// and a hash's summary of its field expiries. Reads no elements.
//
// Times are Unix milliseconds; 0 means never. Format: docs/formats/state.md. Threads: pure
// functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/types/collection.h"
#include "storage/versioned/record.h"

#include <cstdint>
#include <string>

namespace ostraka::kv {

// Stored as a hash's attributes, which are empty while no field has an expiry.
struct FieldExpirySummary {
  std::uint64_t count = 0;  // fields with an expiry, including expired ones
  std::int64_t first_ms = 0;
  std::int64_t last_ms = 0;  // upper bound; exact if all fields have an expiry
  // Among the fields that expire at first_ms, those with a smaller name hash are already removed.
  std::uint64_t removed_below = 0;
};
[[nodiscard]] std::string encode_summary(const FieldExpirySummary& summary);
// Requires non-empty attributes. Errors: corruption.
[[nodiscard]] base::Result<FieldExpirySummary> decode_summary(base::ByteView attributes);

struct Lifetime {
  std::int64_t end_ms = 0;  // the key is absent from this time on
  std::int64_t due_ms = 0;  // the key's time in the expiry index; at most end_ms
};

// Treats a corrupt record as having no field expiries. Opening the hash reports the corruption.
[[nodiscard]] Lifetime lifetime_of_hash(base::ByteView record, std::int64_t expiry_ms);

// For any struct with the members type, value and expiry_ms.
template <typename Key>
[[nodiscard]] Lifetime lifetime_of(const Key& key) {
  return key.type == static_cast<std::uint8_t>(codec::DataType::hash)
             ? lifetime_of_hash(key.value, key.expiry_ms)
             : Lifetime{.end_ms = key.expiry_ms, .due_ms = key.expiry_ms};
}
[[nodiscard]] Lifetime lifetime_of(const versioned::Record& record);

}  // namespace ostraka::kv
