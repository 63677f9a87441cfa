#include "codec/types/bitmap.h"

#include "codec/command/zigzag.h"

namespace ostraka::codec {
namespace {

constexpr unsigned kChangeBits = 3;
constexpr unsigned kOverflowShift = 2;
constexpr unsigned kOverflowBits = 3;
constexpr unsigned kSigned = 16;
constexpr unsigned kKindBits = 31;

constexpr std::uint8_t widest(bool is_signed) { return is_signed ? 64 : 63; }

}  // namespace

void append_field(std::string& list, const BitField& field) {
  base::Writer out(list);
  out.u8(static_cast<std::uint8_t>(static_cast<unsigned>(field.change) |
                                   static_cast<unsigned>(field.overflow) << kOverflowShift |
                                   (field.is_signed ? kSigned : 0)));
  out.u8(field.width);
  out.varint(field.offset);
  if (field.change != BitField::Change::none) {
    out.varint(zigzag(field.value));
  }
}

bool BitFieldReader::next(BitField& field) {
  if (in_.remaining() == 0) {
    return false;
  }
  const unsigned kind = in_.u8();
  const unsigned change = kind & kChangeBits;
  const unsigned overflow = kind >> kOverflowShift & kOverflowBits;
  field = {.is_signed = (kind & kSigned) != 0, .width = in_.u8(), .offset = in_.varint()};
  if (change != 0) {
    field.value = unzigzag(in_.varint());
  }
  const bool is_known = (kind & ~kKindBits) == 0 &&
                        change <= static_cast<unsigned>(BitField::Change::increment) &&
                        overflow <= static_cast<unsigned>(BitField::Overflow::fail);
  if (!in_.ok() || !is_known || field.width == 0 || field.width > widest(field.is_signed) ||
      field.offset >= kBitsMax) {
    in_.mark_bad();
    return false;
  }
  field.change = static_cast<BitField::Change>(change);
  field.overflow = static_cast<BitField::Overflow>(overflow);
  return true;
}

}  // namespace ostraka::codec
