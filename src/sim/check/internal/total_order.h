// Checks a causally consistent history for sequential consistency. The problem is NP-complete, so
// the checker first infers all it can without search: a write follows the reads of each value that
// it replaces. A search then orders the remaining writes.
#pragma once

#include "sim/check/internal/session_events.h"

namespace ostraka::check::session {

[[nodiscard]] Finding find_total_order(const Events& events, Meter& meter);

}  // namespace ostraka::check::session
