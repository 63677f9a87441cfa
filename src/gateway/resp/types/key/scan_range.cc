#include "gateway/resp/types/key/scan_range.h"

#include "base/glob.h"
#include "codec/cluster/position.h"
#include "gateway/resp/cluster/slot_owners.h"
#include "gateway/resp/command/name_limits.h"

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

std::optional<ScanPart> own_slots_from(const ServerContext& server, base::ByteView position) {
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

}  // namespace

base::ByteView through_hash_tag(base::ByteView key) {
  const base::ByteView tag = codec::hash_tag_of(key);
  return tag.size() == key.size() ? base::ByteView()
                                  : key.substr(0, key.find('{') + tag.size() + 2);
}

ScanPart positions_matching(model::Partition partition, base::ByteView pattern) {
  std::string prefix = base::glob_prefix(pattern);
  prefix.resize(std::min(prefix.size(), kKeyBytesMax));
  if (partition == model::Partition::ring ||
      (partition == model::Partition::slots && through_hash_tag(prefix).empty())) {
    return {};
  }
  ScanPart part;
  codec::append_position(part.begin, partition, prefix);
  part.end = base::prefix_end(part.begin);
  return part;
}

std::optional<ScanPart> scan_from(const ServerContext& server, const ScanPart& within,
                                  base::ByteView position) {
  std::optional<ScanPart> part =
      own_slots_from(server, std::max(position, base::ByteView(within.begin)));
  if (!part.has_value() || within.end.empty()) {
    return part;
  }
  part->end = part->end.empty() ? within.end : std::min(part->end, within.end);
  return part->begin < part->end ? part : std::nullopt;
}

}  // namespace ostraka::gateway::resp
