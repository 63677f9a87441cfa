#include "cli/bench/workload/slot_table.h"

#include "codec/cluster/position.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace ostraka::bench::internal {

SlotTable::SlotTable(std::vector<std::string> endpoints)
    : endpoints_(std::move(endpoints)), owners_(codec::kSlots) {}

std::uint32_t SlotTable::endpoint_of(base::ByteView key) const {
  return owners_[codec::slot_of(key)].endpoint;
}

std::optional<std::uint32_t> SlotTable::follow(base::ByteView error) {
  constexpr base::ByteView kMoved = "-MOVED ";
  if (!error.starts_with(kMoved)) {
    return std::nullopt;
  }
  error.remove_prefix(kMoved.size());
  std::uint32_t slot = 0;
  const auto number = std::from_chars(error.data(), error.data() + error.size(), slot);
  error.remove_prefix(static_cast<std::size_t>(number.ptr - error.data()));
  if (number.ec != std::errc() || slot >= owners_.size() || !error.starts_with(' ')) {
    return std::nullopt;
  }
  const auto found = std::ranges::find(endpoints_, error.substr(1));
  if (found == endpoints_.end()) {
    return std::nullopt;
  }
  const auto endpoint = static_cast<std::uint32_t>(found - endpoints_.begin());
  owners_[slot] = {.endpoint = endpoint, .is_known = true};
  // Nodes own ranges of slots. Guessing the same owner for the following slots costs a few
  // redirects per range instead of one per slot.
  for (++slot; slot < owners_.size() && !owners_[slot].is_known; ++slot) {
    owners_[slot].endpoint = endpoint;
  }
  return endpoint;
}

}  // namespace ostraka::bench::internal
