#include "gateway/grpc/internal/request_head.h"

#include <array>
#include <bit>
#include <cstdint>
#include <cstring>

namespace ostraka::gateway::grpc {
namespace {

struct FieldSizes {
  std::uint16_t name = 0;
  std::uint16_t value = 0;
};
static_assert(RequestHead::kBytesMax <= UINT16_MAX);

constexpr std::size_t kTypicalHeadBytes = 319;  // with its terminator, a size class of malloc

}  // namespace

std::string lower_case(std::string_view text) {
  std::string out(text);
  for (char& letter : out) {
    letter = letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
  }
  return out;
}

void RequestHead::add(std::string_view name, std::string_view value) {
  if (fields_.size() + sizeof(FieldSizes) + name.size() + value.size() > kBytesMax) {
    is_too_large_ = true;
    return;
  }
  if (fields_.empty()) {
    fields_.reserve(kTypicalHeadBytes);
  }
  const auto sizes = std::bit_cast<std::array<char, sizeof(FieldSizes)>>(
      FieldSizes{.name = static_cast<std::uint16_t>(name.size()),
                 .value = static_cast<std::uint16_t>(value.size())});
  fields_.append(sizes.data(), sizes.size()).append(name).append(value);
}

std::string_view RequestHead::find(std::string_view name) const {
  std::string_view rest = fields_;
  while (!rest.empty()) {
    FieldSizes sizes;
    std::memcpy(&sizes, rest.data(), sizeof(sizes));
    rest.remove_prefix(sizeof(sizes));
    if (rest.substr(0, sizes.name) == name) {
      return rest.substr(sizes.name, sizes.value);
    }
    rest.remove_prefix(std::size_t{sizes.name} + sizes.value);
  }
  return {};
}

}  // namespace ostraka::gateway::grpc
