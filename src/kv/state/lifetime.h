// When a key ends, and when something of it is to be removed: by its own deadline, and by what the
// record of a hash says about the deadlines of its fields. No element is read for it.
//
// Times are ms since 1970; 0 is never. Format: docs/formats/state.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/types/collection.h"
#include "versioned/record.h"

#include <cstdint>
#include <string>

namespace ostraka::kv {

// The attributes of a hash; they are empty while no field has a deadline.
struct FieldExpirySummary {
  std::uint64_t count = 0;  // of fields with a deadline, expired ones too
  std::int64_t first_ms = 0;
  std::int64_t last_ms = 0;  // none is later; exact when all fields have one
  // Of the fields that end at first_ms, those with a smaller hash of their name are removed.
  std::uint64_t removed_below = 0;
};
[[nodiscard]] std::string encode_summary(const FieldExpirySummary& summary);
// Requires that there are attributes. Errors: corruption.
[[nodiscard]] base::Result<FieldExpirySummary> decode_summary(base::ByteView attributes);

struct Lifetime {
  std::int64_t end_ms = 0;  // from then on the key is absent
  std::int64_t due_ms = 0;  // where it stands in the expiry index; not later than the end
};

// A damaged record counts as one without deadlines of fields: who opens the hash tells of it.
[[nodiscard]] Lifetime lifetime_of_hash(base::ByteView record, std::int64_t expiry_ms);

// Of whatever has the type, the value and the expiry_ms of a key.
template <typename Key>
[[nodiscard]] Lifetime lifetime_of(const Key& key) {
  return key.type == static_cast<std::uint8_t>(codec::DataType::hash)
             ? lifetime_of_hash(key.value, key.expiry_ms)
             : Lifetime{.end_ms = key.expiry_ms, .due_ms = key.expiry_ms};
}
[[nodiscard]] Lifetime lifetime_of(const versioned::Record& record);

}  // namespace ostraka::kv
