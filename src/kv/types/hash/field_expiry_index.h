// The deadlines of the fields of one hash: by name, in their order, and counted by time, so that
// nobody has to go through the expired ones to know how many they are.
//
// They lie in parts of the hash that are not counted, and so go wherever it goes. This class knows
// neither the fields nor the time. docs/design/0012-collections.md; format: docs/formats/state.md.
// Deadlines are ms since 1970 up to codec::kFieldExpiryMax; 0 is none. Errors: io_error,
// corruption. Threads: as Collection.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "kv/state/lifetime.h"
#include "kv/types/collection/collection.h"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ostraka::kv {

class FieldExpiryIndex {
 public:
  // `summary` is what the attributes of `hash` say.
  FieldExpiryIndex(Collection& hash, const FieldExpirySummary& summary)
      : hash_(hash), summary_(summary), has_counts_(hash.is_row_encoded()) {}

  [[nodiscard]] base::Result<std::int64_t> find(base::ByteView name);
  // The one on which a walk over Part::beside stands.
  [[nodiscard]] static base::Result<std::int64_t> at(const ElementIterator& beside);
  // These two not between a change and finish(). How many are not later than `ms`; the first one
  // that is.
  [[nodiscard]] base::Result<std::uint64_t> count_until(std::int64_t ms) const;
  [[nodiscard]] base::Result<std::int64_t> first_after(std::int64_t ms) const;

  // `old_ms` is what find() gives.
  [[nodiscard]] base::Status change(base::ByteView name, std::int64_t old_ms, std::int64_t new_ms);
  // Removes the earliest ones that are not later than `ms`, up to `count` and about a mebibyte of
  // names, and says whose they were. No field may get such a deadline afterwards.
  [[nodiscard]] base::Result<std::vector<std::string>> take_until(std::int64_t ms,
                                                                  std::uint64_t count);
  // Behind the last change of the hash, of whatever kind: writes counts and attributes.
  [[nodiscard]] base::Status finish();

 private:
  // The first or the last deadline of [from_ms, to_ms].
  [[nodiscard]] base::Result<std::int64_t> outermost(ElementIterator::Direction direction,
                                                     std::int64_t from_ms,
                                                     std::int64_t to_ms) const;
  void note_count(std::int64_t ms, std::int64_t more);
  [[nodiscard]] base::Status write_counts();

  Collection& hash_;
  FieldExpirySummary summary_;
  bool has_counts_;  // a small hash has none: it is gone through
  // What is to be added to rows of counts: the fields of one command mostly share them.
  std::map<std::string, std::int64_t> uncounted_;
};

}  // namespace ostraka::kv
