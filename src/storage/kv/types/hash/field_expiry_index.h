// The field expiries of one hash, indexed by name and by time. Counts per time span give the number
// of expired fields without scanning them.
//
// The index is stored in uncounted parts of the hash, so it moves with the hash. This class knows
// neither the field values nor the current time. Design: docs/design/0012; format:
// docs/formats/state.md. Expiries are Unix milliseconds up to codec::kFieldExpiryMax; 0 means none.
// Errors: io_error, corruption. Threads: as Collection.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "storage/kv/state/lifetime.h"
#include "storage/kv/types/collection/collection.h"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ostraka::kv {

class FieldExpiryIndex {
 public:
  // `summary` is decoded from the attributes of `hash`.
  FieldExpiryIndex(Collection& hash, const FieldExpirySummary& summary)
      : hash_(hash), summary_(summary), has_counts_(hash.is_row_encoded()) {}

  [[nodiscard]] base::Result<std::int64_t> find(base::ByteView name);
  // The expiry in the value of a row of Part::beside.
  [[nodiscard]] static base::Result<std::int64_t> decode(base::ByteView beside);
  // The number of expiries at or before `ms`, and the first expiry after `ms`. Neither may be
  // called between a change and finish().
  [[nodiscard]] base::Result<std::uint64_t> count_until(std::int64_t ms) const;
  [[nodiscard]] base::Result<std::int64_t> first_after(std::int64_t ms) const;

  // `old_ms` is the result of find().
  [[nodiscard]] base::Status change(base::ByteView name, std::int64_t old_ms, std::int64_t new_ms);
  // Removes the earliest expiries at or before `ms`, up to `count` and about 1 MiB of names, and
  // returns the names. No field may get such an expiry afterwards.
  [[nodiscard]] base::Result<std::vector<std::string>> take_until(std::int64_t ms,
                                                                  std::uint64_t count);
  // Lifts that restriction: the next take_until() starts again at the first expiry.
  void restart_removal() { summary_.removed_below = 0; }
  // Call after the last change of any kind to the hash. Writes the counts and the attributes.
  [[nodiscard]] base::Status finish();

 private:
  // The first or last expiry in [from_ms, to_ms].
  [[nodiscard]] base::Result<std::int64_t> outermost(ElementIterator::Direction direction,
                                                     std::int64_t from_ms,
                                                     std::int64_t to_ms) const;
  void note_count(std::int64_t ms, std::int64_t more);
  [[nodiscard]] base::Status write_counts();

  Collection& hash_;
  FieldExpirySummary summary_;
  bool has_counts_;  // a packed hash has no counts and is scanned instead
  // Pending increments of count rows. The fields of one command usually share those rows.
  std::map<std::string, std::int64_t> uncounted_;
};

}  // namespace ostraka::kv
