// Makes the key that clients read match its cells. Errors and threads: as KeyCells.
#pragma once

#include "base/result.h"
#include "storage/kv/multi_leader/key_cells.h"

#include <span>

namespace ostraka::kv {

// `changed` has the current cells of the members that have changed since the key last matched.
// Requires that the change log is not capturing, and that the key has not expired.
[[nodiscard]] base::Status update_visible_key(KeyCells& cells,
                                              std::span<const KeyCells::Member> changed);

}  // namespace ostraka::kv
