#include "storage/kv/types/bitmap/bit_tally.h"

#include "storage/kv/types/bitmap/bitmap.h"

#include <utility>

namespace ostraka::kv {

void BitTally::add(std::uint32_t flags, base::ByteView source, bool is_first_source) {
  if ((flags & codec::kBitsOne) == 0) {
    join_bits(codec::kBitsOr, is_first_source ? left_ : right_, source);
    return;
  }
  std::string repeated(source);
  join_bits(0, repeated, left_);
  join_bits(codec::kBitsOr, right_, repeated);
  join_bits(codec::kBitsOr, left_, source);
}

std::string BitTally::take_result(std::uint32_t flags) {
  const std::size_t bytes = size();
  left_.resize(bytes, '\0');
  right_.resize(bytes, '\0');
  if ((flags & codec::kBitsAndOr) == 0) {
    invert_bits((flags & codec::kBitsDiff1) != 0 ? left_ : right_);
  }
  join_bits(0, left_, right_);
  right_ = std::string();
  return std::exchange(left_, {});
}

}  // namespace ostraka::kv
