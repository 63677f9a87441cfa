// Tests the encoding of BITFIELD fields.
#include "codec/types/bitmap.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <limits>
#include <string>
#include <vector>

namespace ostraka::codec {
namespace {

using Change = BitField::Change;
using Overflow = BitField::Overflow;

TEST(BitFields, ComeBackAsTheyWere) {
  const std::vector<BitField> given = {
      {.width = 8},
      {.change = Change::set, .width = 63, .offset = kBitsMax - 1, .value = -1},
      {.change = Change::increment,
       .overflow = Overflow::fail,
       .is_signed = true,
       .width = 64,
       .offset = 100,
       .value = std::numeric_limits<std::int64_t>::min()},
      {.change = Change::increment, .overflow = Overflow::saturate, .width = 1}};
  std::string list;
  for (const BitField& field : given) {
    append_field(list, field);
  }
  BitFieldReader reader(list);
  BitField field;
  for (const BitField& expected : given) {
    ASSERT_TRUE(reader.next(field));
    EXPECT_EQ(field, expected);
  }
  EXPECT_FALSE(reader.next(field));
  EXPECT_TRUE(reader.is_good());
}

bool is_good(base::ByteView list) {
  BitFieldReader reader(list);
  BitField field;
  while (reader.next(field)) {
  }
  return reader.is_good();
}

TEST(BitFields, DamagedOnesAreRefused) {
  std::string whole;
  append_field(whole, {.change = Change::set, .width = 8, .offset = 1000, .value = 1000});
  for (std::size_t size = 1; size < whole.size(); ++size) {
    EXPECT_FALSE(is_good(base::ByteView(whole).substr(0, size))) << size;
  }
  EXPECT_TRUE(is_good(base::ByteView("\x00\x3f\x00", 3)));
  EXPECT_TRUE(is_good(base::ByteView("\x10\x40\x00", 3)));
  EXPECT_FALSE(is_good(base::ByteView("\x00\x40\x00", 3)));  // 64 bits, unsigned
  EXPECT_FALSE(is_good(base::ByteView("\x10\x41\x00", 3)));
  EXPECT_FALSE(is_good(base::ByteView("\x00\x00\x00", 3)));      // no width
  EXPECT_FALSE(is_good(base::ByteView("\x03\x08\x00\x00", 4)));  // no such change
  EXPECT_FALSE(is_good(base::ByteView("\x0c\x08\x00", 3)));      // no such overflow
  EXPECT_FALSE(is_good(base::ByteView("\x20\x08\x00", 3)));
  EXPECT_FALSE(is_good("\x10\x08\x80\x80\x80\x80\x10"));  // beyond the longest string
}

}  // namespace
}  // namespace ostraka::codec
