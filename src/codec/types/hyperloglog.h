// HyperLogLog register updates. As in Redis there are 16,384 registers, each holding the highest
// rank among the elements that hash to it.
//
// Format: docs/formats/command.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::codec {

inline constexpr std::size_t kHllRegisters = 16384;
inline constexpr std::size_t kHllRanks = 64;  // six bits; 0: no element

// The register and rank of one element.
struct HllUpdate {
  std::uint16_t index = 0;  // below kHllRegisters
  std::uint8_t rank = 0;    // below kHllRanks

  friend bool operator==(const HllUpdate&, const HllUpdate&) = default;
};

inline void append_hll_update(std::string& list, HllUpdate mark) {
  base::Writer out(list);
  out.u16(mark.index);
  out.u8(mark.rank);
}

class HllUpdateReader {
 public:
  explicit HllUpdateReader(base::ByteView list) : in_(list) {}
  // Returns false at the end. Also for a malformed update, and is_good() is then false.
  [[nodiscard]] bool next(HllUpdate& mark) {
    if (in_.remaining() == 0) {
      return false;
    }
    mark.index = in_.u16();
    mark.rank = in_.u8();
    if (mark.index >= kHllRegisters || mark.rank >= kHllRanks) {
      in_.mark_bad();
    }
    return in_.ok();
  }
  [[nodiscard]] bool is_good() const { return in_.ok(); }

 private:
  base::Reader in_;
};

}  // namespace ostraka::codec
