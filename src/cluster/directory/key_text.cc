#include "cluster/directory/key_text.h"

#include "codec/cluster/position.h"

#include <fmt/format.h>

namespace ostraka::cluster {

std::string printable(base::ByteView key) {
  std::string out;
  for (const char c : key) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= 0x20 && byte < 0x7f && c != '\\') {
      out.push_back(c);
    } else {
      out += fmt::format("\\x{:02x}", byte);
    }
  }
  return out;
}

std::string range_text(const model::ShardBounds& bounds) {
  if (bounds.partition != model::Partition::slots) {
    return fmt::format("[{}, {})", bounds.lower.empty() ? "first key" : printable(bounds.lower),
                       bounds.upper.empty() ? "end" : printable(bounds.upper));
  }
  const auto slot = [](base::ByteView position, std::uint32_t otherwise) {
    return position.size() < codec::kSlotBytes
               ? otherwise
               : static_cast<std::uint32_t>(static_cast<unsigned char>(position[0])) << 8U |
                     static_cast<unsigned char>(position[1]);
  };
  const auto key = [](base::ByteView position, const char* preposition) {
    return position.size() > codec::kSlotBytes
               ? fmt::format(" {} {}", preposition, printable(position.substr(codec::kSlotBytes)))
               : std::string();
  };
  const std::string until = key(bounds.upper, "before");
  return fmt::format("slots {}-{}{}{}", slot(bounds.lower, 0),
                     slot(bounds.upper, codec::kSlots) - (until.empty() ? 1 : 0),
                     key(bounds.lower, "from"), until);
}

}  // namespace ostraka::cluster
