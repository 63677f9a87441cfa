// Tests bitmap operations against a bit-by-bit model and the semantics of Redis 7.0.
#include "codec/types/bitmap.h"

#include "base/prng.h"
#include "codec/types/collection.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

namespace ostraka::kv::testing {
namespace {

using codec::BitField;
using Change = BitField::Change;
using Overflow = BitField::Overflow;

constexpr std::int64_t kMax = std::numeric_limits<std::int64_t>::max();
constexpr std::int64_t kMin = std::numeric_limits<std::int64_t>::min();

class Bits : public ::testing::Test {
 protected:
  std::string set_bit(base::ByteView key, std::int64_t offset, bool one = true) {
    Operation operation = op(OpCode::set_bit, key);
    operation.number = offset;
    operation.flags = one ? codec::kBitOne : 0;
    return replica.run(operation);
  }
  std::string get_bit(base::ByteView key, std::int64_t offset) {
    Operation operation = op(OpCode::get_bit, key);
    operation.number = offset;
    return replica.read(operation);
  }
  std::string in_range(OpCode code, std::int64_t start, std::int64_t end, std::uint32_t flags) {
    Operation operation = op(code, "s");
    operation.number = start;
    operation.number2 = end;
    operation.flags = flags;
    return replica.read(operation);
  }
  std::string combine(const std::vector<std::string>& sources, std::uint32_t flags) {
    std::string keys;
    for (const std::string& source : sources) {
      codec::append_item(keys, source);
    }
    Operation operation = op(OpCode::combine_bits, "d", keys);
    operation.flags = flags;
    return replica.run(operation);
  }
  std::string fields(const std::vector<BitField>& given) {
    std::string list;
    bool writes = false;
    for (const BitField& field : given) {
      codec::append_field(list, field);
      writes = writes || field.change != Change::none;
    }
    return writes ? replica.run(op(OpCode::write_fields, "f", list))
                  : replica.read(op(OpCode::read_fields, "f", list));
  }
  std::string get(base::ByteView key) { return replica.read(op(OpCode::get, key)); }

  World world;
  Replica replica{world, model::ShardId(1)};
};

TEST_F(Bits, OneBitIsSetAndTheStringGrows) {
  EXPECT_EQ(get_bit("a", 7), "0");
  EXPECT_EQ(set_bit("a", 7), "0");
  EXPECT_EQ(get("a"), "\"\x01\"");
  EXPECT_EQ(set_bit("a", 7), "1");
  EXPECT_EQ(set_bit("a", 17), "0");
  EXPECT_EQ(get("a"), std::string("\"\x01\0\x40\"", 5));
  EXPECT_EQ(set_bit("a", 7, false), "1");
  EXPECT_EQ(get_bit("a", 7), "0");
  EXPECT_EQ(get_bit("a", 17), "1");
  EXPECT_EQ(get_bit("a", 1000), "0");
  EXPECT_EQ(set_bit("b", 9, false), "0");
  EXPECT_EQ(get("b"), std::string("\"\0\0\"", 4));
  EXPECT_EQ(set_bit("b", -1), "!offset_out_of_range");
  EXPECT_EQ(set_bit("b", kMax), "!too_long");
  EXPECT_EQ(get_bit("b", kMin), "0");
}

TEST_F(Bits, AChangeKeepsTheExpiryAndWhatChangesNothingIsNoWrite) {
  Operation set = op(OpCode::set, "a", "\x01");
  set.expiry_ms = replica.now_ms + 100;
  replica.run(set);
  const std::string version = replica.read(op(OpCode::key_version, "a"));
  EXPECT_EQ(set_bit("a", 7), "1");
  EXPECT_EQ(replica.read(op(OpCode::key_version, "a")), version);
  EXPECT_EQ(set_bit("a", 20), "0");
  EXPECT_NE(replica.read(op(OpCode::key_version, "a")), version);
  EXPECT_EQ(replica.read(op(OpCode::expiry_of, "a")), std::to_string(set.expiry_ms));
  replica.advance_time(100);
  EXPECT_EQ(set_bit("a", 1), "0");
  EXPECT_EQ(get("a"), "\"\x40\"");
  EXPECT_EQ(replica.read(op(OpCode::expiry_of, "a")), "-1");
}

// One bit after the other, over strings that are mostly zeros, ones, or neither.
TEST_F(Bits, CountingAndFindingAgreeWithLookingAtEachBit) {
  base::Prng prng(5);
  for (int round = 0; round < 400; ++round) {
    std::string bytes(prng.below(40), round % 2 == 0 ? '\0' : '\xff');
    for (std::uint64_t i = prng.below(4); i > 0 && !bytes.empty(); --i) {
      bytes[prng.below(bytes.size())] = static_cast<char>(prng.below(256));
    }
    replica.run(op(OpCode::set, "s", bytes));
    const bool by_bit = prng.below(2) == 0;
    const auto size = static_cast<std::int64_t>(bytes.size() * (by_bit ? 8 : 1));
    const std::int64_t start = prng.between(-size - 2, size + 2);
    const std::int64_t end = prng.between(-size - 2, size + 2);
    const auto place = [&](std::int64_t i) {
      return std::max<std::int64_t>(i < 0 ? i + size : i, 0);
    };
    const std::int64_t unit = by_bit ? 1 : 8;
    const std::int64_t first = place(start) * unit;
    const std::int64_t behind = (std::min(place(end), size - 1) + 1) * unit;
    std::int64_t ones = 0;
    std::int64_t found[2] = {-1, -1};
    for (std::int64_t i = behind; i-- > first;) {
      const auto byte = static_cast<unsigned char>(bytes[static_cast<std::size_t>(i / 8)]);
      const bool one = (byte >> (7 - i % 8) & 1) != 0;
      ones += one ? 1 : 0;
      found[one ? 1 : 0] = i;
    }
    const bool is_inverted = start < 0 && end < 0 && start > end;
    const std::uint32_t unit_flag = by_bit ? codec::kBitsByBit : 0;
    EXPECT_EQ(in_range(OpCode::count_bits, start, end, unit_flag),
              std::to_string(is_inverted ? 0 : ones));
    EXPECT_EQ(in_range(OpCode::find_bit, start, end, unit_flag | codec::kBitOne),
              std::to_string(found[1]));
    EXPECT_EQ(in_range(OpCode::find_bit, start, end, unit_flag), std::to_string(found[0]));
    const bool goes_on = found[0] < 0 && first < behind;
    EXPECT_EQ(in_range(OpCode::find_bit, start, end, unit_flag | codec::kBitsOpenEnd),
              std::to_string(goes_on ? behind : found[0]));
  }
}

TEST_F(Bits, AnAbsentKeyIsZerosWithoutEnd) {
  EXPECT_EQ(in_range(OpCode::count_bits, 0, -1, 0), "0");
  EXPECT_EQ(in_range(OpCode::find_bit, 0, -1, 0), "0");
  EXPECT_EQ(in_range(OpCode::find_bit, 0, -1, codec::kBitOne), "-1");
  replica.run(op(OpCode::set, "s", ""));
  EXPECT_EQ(in_range(OpCode::find_bit, 0, -1, codec::kBitsOpenEnd), "-1");
}

TEST_F(Bits, ShorterStringsArePaddedWithZerosWhenCombined) {
  replica.run(op(OpCode::set, "a", "\x0f\xf0\xff"));
  replica.run(op(OpCode::set, "b", "\x3c"));
  EXPECT_EQ(combine({"a", "b"}, 0), "3");
  EXPECT_EQ(get("d"), std::string("\"\x0c\0\0\"", 5));
  EXPECT_EQ(combine({"b", "a"}, codec::kBitsOr), "3");
  EXPECT_EQ(get("d"), "\"\x3f\xf0\xff\"");
  EXPECT_EQ(combine({"a", "b", "none"}, codec::kBitsXor), "3");
  EXPECT_EQ(get("d"), "\"\x33\xf0\xff\"");
  EXPECT_EQ(combine({"d"}, codec::kBitsNot), "3");
  EXPECT_EQ(get("d"), std::string("\"\xcc\x0f\0\"", 5));
  EXPECT_EQ(combine({"none"}, codec::kBitsNot), "0");
  EXPECT_EQ(replica.read(op(OpCode::exists, "d")), "0");
  std::string member;
  codec::append_item(member, "x");
  Operation add = op(OpCode::element_put, "m", member);
  add.flags = codec::flags_for(codec::DataType::set);
  replica.run(add);
  EXPECT_EQ(combine({"a", "m"}, 0), "!wrong_type");
  EXPECT_EQ(set_bit("m", 0), "!wrong_type");
  EXPECT_EQ(get_bit("m", 0), "!wrong_type");
}

TEST_F(Bits, FieldsAreNumbersOfAnyWidth) {
  EXPECT_EQ(fields({{.width = 8}}), "[0]");
  EXPECT_EQ(replica.read(op(OpCode::exists, "f")), "0");
  EXPECT_EQ(fields({{.change = Change::set, .width = 8, .offset = 4, .value = 0xa5},
                    {.width = 4, .offset = 8},
                    {.is_signed = true, .width = 8, .offset = 4}}),
            "[0, 5, -91]");
  EXPECT_EQ(get("f"), "\"\x0a\x50\"");
  EXPECT_EQ(fields({{.change = Change::set, .is_signed = true, .width = 64, .value = kMin},
                    {.is_signed = true, .width = 64},
                    {.change = Change::increment, .is_signed = true, .width = 64, .value = -1}}),
            "[" + std::to_string(0x0a50LL << 48) + ", " + std::to_string(kMin) + ", " +
                std::to_string(kMax) + "]");
  EXPECT_EQ(fields({{.width = 63, .offset = 1}, {.width = 16, .offset = 56}}),
            "[" + std::to_string(kMax) + ", 65280]");
}

TEST_F(Bits, OverflowIsAsTheFieldSays) {
  const auto add = [](bool is_signed, Overflow overflow, std::int64_t value) {
    return BitField{.change = Change::increment,
                    .overflow = overflow,
                    .is_signed = is_signed,
                    .width = 4,
                    .value = value};
  };
  EXPECT_EQ(fields({add(false, Overflow::wrap, 18), add(false, Overflow::saturate, 100),
                    add(false, Overflow::fail, 1), add(false, Overflow::saturate, -100),
                    add(false, Overflow::wrap, -1), add(false, Overflow::fail, -5)}),
            "[2, 15, nil, 0, 15, 10]");
  EXPECT_EQ(fields({add(true, Overflow::saturate, kMin), add(true, Overflow::wrap, -1),
                    add(true, Overflow::saturate, kMax), add(true, Overflow::wrap, 1),
                    add(true, Overflow::fail, -1)}),
            "[-8, 7, 7, -8, nil]");
  BitField set = add(false, Overflow::saturate, -1);  // above every unsigned number
  set.change = Change::set;
  EXPECT_EQ(fields({set, {.width = 4}}), "[8, 15]");
}

TEST_F(Bits, WhatWouldOverflowMakesTheStringAllTheSame) {
  EXPECT_EQ(fields({{.change = Change::increment,
                     .overflow = Overflow::fail,
                     .width = 8,
                     .offset = 8,
                     .value = 300}}),
            "[nil]");
  EXPECT_EQ(get("f"), std::string("\"\0\0\"", 4));
  EXPECT_EQ(replica.run(op(OpCode::write_fields, "f", "\x01")), "!bad_arguments");
}

TEST_F(Bits, AnErrorIsReportedWhereTheKeyWouldHaveBeenRead) {
  Operation refuse = op(OpCode::refuse, "s", "ERR why");
  refuse.number = -1;
  EXPECT_EQ(replica.read(refuse), "-1");
  replica.run(op(OpCode::set, "s", ""));
  EXPECT_EQ(replica.read(refuse), "!refused");
  refuse.flags = codec::flags_for(codec::DataType::list);
  EXPECT_EQ(replica.read(refuse), "!wrong_type");
  refuse.key = "none";
  refuse.flags |= codec::kRefuseAbsent;
  EXPECT_EQ(replica.read(refuse), "!refused");
}

}  // namespace
}  // namespace ostraka::kv::testing
