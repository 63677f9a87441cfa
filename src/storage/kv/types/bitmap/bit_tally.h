// BITOP DIFF, DIFF1, ANDOR and ONE, which cannot be computed by folding the sources into one
// string. Threads: none.
#pragma once

#include "base/bytes.h"
#include "codec/types/bitmap.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::kv {

// A source that is not added counts as zeros, so a tally may cover one chunk of sparse strings.
class BitTally {
 public:
  [[nodiscard]] static constexpr bool handles(std::uint32_t flags) {
    return (flags & (codec::kBitsDiff | codec::kBitsDiff1 | codec::kBitsAndOr | codec::kBitsOne)) !=
           0;
  }

  // `flags` are those of combine_bits, and must be the same in every call.
  void add(std::uint32_t flags, base::ByteView source, bool is_first_source);
  // As long as the longest source. Call once.
  [[nodiscard]] std::string take_result(std::uint32_t flags);
  [[nodiscard]] std::size_t size() const { return std::max(left_.size(), right_.size()); }

 private:
  std::string left_;   // the first source; for ONE, the bits set in any source
  std::string right_;  // the union of the others; for ONE, the bits set in several sources
};

}  // namespace ostraka::kv
