// Sequential consistency of a history that is causal. That is NP-complete, so first all is inferred
// that follows without trying: a write comes behind the reads of each value that it replaces. A
// search then orders the writes that this leaves open.
#pragma once

#include "check/internal/session_events.h"

namespace ostraka::check::session {

[[nodiscard]] Finding find_total_order(const Events& events, Meter& meter);

}  // namespace ostraka::check::session
