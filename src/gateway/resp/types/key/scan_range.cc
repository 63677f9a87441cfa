#include "gateway/resp/types/key/scan_range.h"

#include "codec/cluster/position.h"
#include "gateway/resp/cluster/slot_owners.h"

#include <algorithm>

namespace ostraka::gateway::resp {
namespace {

// The slot that contains a position. The position may be shorter than the two slot bytes.
std::uint16_t slot_at(base::ByteView position) {
  const auto byte = [position](std::size_t i) {
    return i < position.size() ? static_cast<unsigned char>(position[i]) : 0U;
  };
  return static_cast<std::uint16_t>(std::min((byte(0) << 8U) | byte(1), codec::kSlots - 1));
}

}  // namespace

std::optional<ScanPart> scan_from(const ServerContext& server, base::ByteView position) {
  if (server.options.cluster == nullptr) {
    return ScanPart{.begin = std::string(position), .end = {}};
  }
  const SlotMap& map = server.options.cluster->slots();
  const SlotRange* const end = map.ranges.data() + map.ranges.size();
  const auto is_own = [&map](const SlotRange& range) { return owner_of(range) == map.self; };
  const SlotRange* first = find_range(map, slot_at(position));
  first = first == nullptr ? end : std::find_if(first, end, is_own);
  if (first == end) {
    return std::nullopt;
  }
  const SlotRange* const behind = std::find_if_not(first, end, is_own);
  return ScanPart{.begin = std::max(std::string(position), codec::slot_begin(first->first)),
                  .end = codec::slot_begin((behind - 1)->last + 1U)};
}

}  // namespace ostraka::gateway::resp
