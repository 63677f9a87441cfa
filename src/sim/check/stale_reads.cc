#include "sim/check/stale_reads.h"

#include "base/assert.h"

#include <algorithm>
#include <limits>

namespace ostraka::check {

void allow_staleness(std::span<Operation> history, std::int64_t staleness) {
  OSTRAKA_ASSERT(staleness >= 0, "a staleness bound is not negative");
  const std::int64_t lowest = std::numeric_limits<std::int64_t>::min() + staleness;
  for (Operation& operation : history) {
    if (operation.function == Function::read) {
      operation.call_time = std::max(operation.call_time, lowest) - staleness;
    }
  }
}

void allow_any_prefix(std::span<Transaction> history) {
  if (history.empty()) {
    return;
  }
  const std::int64_t start =
      std::ranges::min_element(history, {}, &Transaction::call_time)->call_time;
  for (Transaction& transaction : history) {
    if (std::ranges::all_of(transaction.operations, [](const MicroOperation& each) {
          return each.access == Access::read;
        })) {
      transaction.call_time = start;
    }
  }
}

}  // namespace ostraka::check
