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

inline constexpr std::size_t kRegisters = 16384;
inline constexpr std::size_t kRegisterRanks = 64;  // 0: no element; those of six bits

// What an element makes of its register.
struct RegisterMark {
  std::uint16_t index = 0;  // below kRegisters
  std::uint8_t rank = 0;    // below kRegisterRanks

  friend bool operator==(const RegisterMark&, const RegisterMark&) = default;
};

inline void append_mark(std::string& list, RegisterMark mark) {
  base::Writer out(list);
  out.u16(mark.index);
  out.u8(mark.rank);
}

class RegisterMarkReader {
 public:
  explicit RegisterMarkReader(base::ByteView list) : in_(list) {}
  // False at the end, and where the bytes are no mark: then is_good() is false.
  [[nodiscard]] bool next(RegisterMark& mark) {
    if (in_.remaining() == 0) {
      return false;
    }
    mark.index = in_.u16();
    mark.rank = in_.u8();
    if (mark.index >= kRegisters || mark.rank >= kRegisterRanks) {
      in_.mark_bad();
    }
    return in_.ok();
  }
  [[nodiscard]] bool is_good() const { return in_.ok(); }

 private:
  base::Reader in_;
};

}  // namespace ostraka::codec
