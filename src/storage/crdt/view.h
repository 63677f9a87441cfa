// What clients see of a cell. Each result depends only on the cell and the conflict policy, so
// sites with equal cells show equal data. Threads: pure functions.
#pragma once

#include "model/sites.h"
#include "storage/crdt/cell.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::crdt {

// How the increments of a cell add up. Integers wrap around. Scores are encoded as in
// codec/types/score.h.
enum class Arithmetic : bool { integer, score };

// Whether the policy adds up concurrent increments and lets a write survive a concurrent removal.
[[nodiscard]] constexpr bool keeps_additions(model::ConflictPolicy policy) {
  return policy == model::ConflictPolicy::merge || policy == model::ConflictPolicy::siblings;
}

// The live write that wins; null if there is none.
[[nodiscard]] const Write* winner_of(const std::vector<Write>& writes,
                                     model::ConflictPolicy policy);
[[nodiscard]] bool has_value(const Cell& cell, model::ConflictPolicy policy);
// The winning value plus the live increments. A value that is not a number hides the increments.
[[nodiscard]] std::optional<std::string> value_of(const Cell& cell, model::ConflictPolicy policy,
                                                  Arithmetic arithmetic);
// Whether the cell has a live write or increment that value_of() does not reflect.
[[nodiscard]] bool has_conflict(const Cell& cell, model::ConflictPolicy policy,
                                Arithmetic arithmetic);
// The sum of a tally's live increments, as a value.
[[nodiscard]] std::string value_of(const Tally& tally, Arithmetic arithmetic);

// The writes that set the TTL of a key's string and of its collection; null if there is none. A TTL
// that was set together with a string does not apply to a concurrently created collection.
[[nodiscard]] const Write* string_expiry_of(const Cell& head, model::ConflictPolicy policy);
[[nodiscard]] const Write* collection_expiry_of(const Cell& head, model::ConflictPolicy policy);

}  // namespace ostraka::crdt
