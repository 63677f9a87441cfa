// Tests key positions, hash slots and split points.
#include "codec/cluster/position.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::codec {
namespace {

using model::Partition;

// Values of CLUSTER KEYSLOT of Redis 7.0.
TEST(Position, SlotsAreThoseOfRedisCluster) {
  EXPECT_EQ(slot_of("123456789"), 12739);
  EXPECT_EQ(slot_of("foo"), 12182);
  EXPECT_EQ(slot_of(""), 0);
  EXPECT_EQ(slot_of("{foo}bar"), slot_of("foo"));
  EXPECT_EQ(slot_of("a{foo}{bar}"), slot_of("foo"));
  EXPECT_EQ(hash_tag_of("foo{}{bar}"), "foo{}{bar}");
  EXPECT_EQ(hash_tag_of("foo{{bar}}zap"), "{bar");
  EXPECT_EQ(hash_tag_of("foo{bar"), "foo{bar");
}

TEST(Position, SlotsOfAllLengthsMatchTheDefinitionOfTheCrc) {
  std::string key;
  unsigned crc = 0;
  for (unsigned i = 0; i < 1024; ++i) {
    const unsigned byte = (i * 37 + i / 256) % 256;
    if (byte == '{') {
      continue;
    }
    key.push_back(static_cast<char>(byte));
    crc ^= byte << 8;
    for (int bit = 0; bit < 8; ++bit) {
      crc = (crc & 0x8000U) != 0 ? (crc << 1) ^ 0x1021U : crc << 1;
    }
    ASSERT_EQ(slot_of(key), crc % kSlots) << key.size();
  }
}

TEST(Position, OrdersBySlotThenKey) {
  std::string position;
  append_position(position, Partition::slots, "foo");
  EXPECT_EQ(position, slot_begin(12182) + "foo");
  EXPECT_LT(position, slot_begin(12183));
  EXPECT_EQ(key_at(Partition::slots, position), "foo");
  EXPECT_EQ(slot_begin(kSlots), "");
  position.clear();
  append_position(position, Partition::range, "foo");
  EXPECT_EQ(position, "foo");
}

TEST(Position, WhatStaysTogether) {
  EXPECT_TRUE(are_colocated(Partition::unsharded, "a", "b"));
  EXPECT_FALSE(are_colocated(Partition::slots, "a", "b"));
  EXPECT_TRUE(are_colocated(Partition::slots, "x{a}", "{a}y"));
  EXPECT_FALSE(are_colocated(Partition::range, "x{a}", "{a}y"));
  EXPECT_TRUE(are_colocated(Partition::range, "{a}x", "{a}y"));
  EXPECT_FALSE(are_colocated(Partition::range, "{}x", "{}y"));
  EXPECT_FALSE(are_colocated(Partition::range, "{a}x", "{ab}y"));
  EXPECT_TRUE(are_colocated(Partition::range, "a", "a"));
}

}  // namespace
}  // namespace ostraka::codec
