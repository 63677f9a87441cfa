// Registers of a HyperLogLog, as Redis has them: 16,384, each with the highest rank that an element
// had which belongs to it.
//
// Formats: docs/formats/command.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::codec {

inline constexpr std::size_t kHllRegisters = 16384;
inline constexpr std::size_t kHllRanks = 64;  // 0: no element; those of six bits

// What an element makes of its register.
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
  // False at the end, and where the bytes are no mark: then is_good() is false.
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
