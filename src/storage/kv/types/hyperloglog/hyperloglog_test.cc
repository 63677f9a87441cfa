// Tests HyperLogLog values against Redis 7.0's bytes, sparse and dense, and against plain
// registers.
#include "codec/types/hyperloglog.h"

#include "base/prng.h"
#include "codec/types/collection.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ostraka::kv::testing {
namespace {

using codec::HllUpdate;

constexpr std::size_t kDenseBytes = 12304;

// The header, with the cached cardinality marked stale.
std::string header(char form) {
  return "HYLL" + std::string(1, form) + std::string(10, '\0') + '\x80';
}

class HyperLogLogs : public ::testing::Test {
 protected:
  std::string add(base::ByteView key, const std::vector<HllUpdate>& marks) {
    std::string list;
    for (const HllUpdate mark : marks) {
      codec::append_hll_update(list, mark);
    }
    return replica.run(op(OpCode::hll_add, key, list));
  }
  std::string of_keys(OpCode code, base::ByteView first, const std::vector<std::string>& others) {
    std::string keys;
    for (const std::string& other : others) {
      codec::append_item(keys, other);
    }
    const Operation operation = op(code, first, keys);
    return codec::is_read(code) ? replica.read(operation) : replica.run(operation);
  }
  std::string value_of(base::ByteView key) {
    const std::string quoted = replica.read(op(OpCode::get, key));
    return quoted.substr(1, quoted.size() - 2);
  }
  // In the format of hll_histogram.
  static std::string counts(const std::map<int, int>& registers_by_rank) {
    int rest = static_cast<int>(codec::kHllRegisters);
    std::vector<int> all(codec::kHllRanks);
    for (const auto& [rank, count] : registers_by_rank) {
      all[static_cast<std::size_t>(rank)] = count;
      rest -= count;
    }
    all[0] = rest;
    std::string text;
    for (const int count : all) {
      text += (text.empty() ? "[" : ", ") + std::to_string(count);
    }
    return text + "]";
  }

  World world;
  Replica replica{world, model::ShardId(1)};
};

TEST_F(HyperLogLogs, AFewElementsAreRuns) {
  EXPECT_EQ(add("h", {}), "1");
  EXPECT_EQ(value_of("h"), header(1) + "\x7f\xff");
  EXPECT_EQ(add("h", {}), "0");
  EXPECT_EQ(add("h", {{.index = 5, .rank = 3}}), "1");
  EXPECT_EQ(value_of("h"), header(1) + "\x04\x88\x7f\xf9");
  EXPECT_EQ(add("h", {{.index = 5, .rank = 3}, {.index = 5, .rank = 1}}), "0");
  EXPECT_EQ(add("h", {{.index = 6, .rank = 3}, {.index = 16383, .rank = 32}}), "1");
  EXPECT_EQ(value_of("h"), header(1) + "\x04\x89\x7f\xf7\xfc");
  EXPECT_EQ(of_keys(OpCode::hll_histogram, "h", {}), counts({{3, 2}, {32, 1}}));
  EXPECT_EQ(of_keys(OpCode::hll_histogram, "none", {}), counts({}));
}

TEST_F(HyperLogLogs, AHighRankMakesItDense) {
  add("h", {{.index = 0, .rank = 1}, {.index = 2, .rank = 5}});
  EXPECT_EQ(add("h", {{.index = 3, .rank = 33}}), "1");
  const std::string value = value_of("h");
  EXPECT_EQ(value.size(), kDenseBytes);
  // Six bits each, the lowest ones first.
  EXPECT_EQ(value.substr(0, 20), header(0) + std::string("\x01\x50\x84\0", 4));
  EXPECT_EQ(add("h", {{.index = 16383, .rank = 51}, {.index = 1, .rank = 63}}), "1");
  EXPECT_EQ(value_of("h").back(), '\xcc');
  EXPECT_EQ(add("h", {{.index = 1, .rank = 62}}), "0");
  EXPECT_EQ(of_keys(OpCode::hll_histogram, "h", {}),
            counts({{1, 1}, {5, 1}, {33, 1}, {51, 1}, {63, 1}}));
}

TEST_F(HyperLogLogs, BothFormsHoldWhatWasAdded) {
  base::Prng prng(3);
  std::vector<int> registers(codec::kHllRegisters);
  for (int round = 0; round < 100; ++round) {
    std::vector<HllUpdate> marks(prng.below(60));
    bool raises = round == 0;
    for (HllUpdate& mark : marks) {
      mark = {.index = static_cast<std::uint16_t>(prng.below(codec::kHllRegisters)),
              .rank = static_cast<std::uint8_t>(1 + prng.below(20))};
      int& known = registers[mark.index];
      raises = raises || known < mark.rank;
      known = std::max<int>(known, mark.rank);
    }
    EXPECT_EQ(add("h", marks), raises ? "1" : "0");
    std::map<int, int> expected;
    for (const int rank : registers) {
      ++expected[rank];
    }
    expected.erase(0);
    ASSERT_EQ(of_keys(OpCode::hll_histogram, "h", {}), counts(expected)) << round;
    const std::size_t bytes = value_of("h").size();
    EXPECT_TRUE(bytes <= 3000 || bytes == kDenseBytes) << bytes;
  }
  EXPECT_EQ(value_of("h").size(), kDenseBytes);
}

TEST_F(HyperLogLogs, SeveralAreOneUnion) {
  add("a", {{.index = 1, .rank = 1}, {.index = 2, .rank = 5}});
  add("b", {{.index = 2, .rank = 4}, {.index = 3, .rank = 4}});
  EXPECT_EQ(of_keys(OpCode::hll_histogram, "a", {"none", "b"}), counts({{1, 1}, {4, 1}, {5, 1}}));
  EXPECT_EQ(of_keys(OpCode::hll_merge, "d", {"a", "b"}), "ok");
  EXPECT_EQ(of_keys(OpCode::hll_histogram, "d", {}), counts({{1, 1}, {4, 1}, {5, 1}}));
  EXPECT_LT(value_of("d").size(), 30U);
  add("c", {{.index = 9, .rank = 40}});
  EXPECT_EQ(of_keys(OpCode::hll_merge, "a", {"c"}), "ok");
  EXPECT_EQ(of_keys(OpCode::hll_histogram, "a", {}), counts({{1, 1}, {5, 1}, {40, 1}}));
  EXPECT_EQ(value_of("a").size(), kDenseBytes);
}

TEST_F(HyperLogLogs, WhatIsNoneIsRefused) {
  replica.run(op(OpCode::set, "s", "text"));
  EXPECT_EQ(add("s", {}), "!no_registers");
  EXPECT_EQ(of_keys(OpCode::hll_histogram, "none", {"s"}), "!no_registers");
  for (const base::ByteView runs : {"", "\x7f", "\x7f\xfe", "\x7f\xff\x80", "\x04\x7f\xff"}) {
    const std::string damaged = header(1) + std::string(runs);
    replica.run(op(OpCode::set, "s", damaged));
    EXPECT_EQ(add("s", {{.index = 1, .rank = 1}}), "!damaged_registers");
    EXPECT_EQ(of_keys(OpCode::hll_merge, "d", {"s"}), "!damaged_registers");
    EXPECT_EQ(value_of("s"), damaged);
  }
  const std::string cut = header(0) + std::string(100, '\0');
  replica.run(op(OpCode::set, "s", cut));
  EXPECT_EQ(add("s", {}), "!no_registers");
  EXPECT_EQ(replica.run(op(OpCode::hll_add, "new", "\xff\xff\x01")), "!bad_arguments");
  EXPECT_EQ(replica.read(op(OpCode::exists, "new")), "0");
}

}  // namespace
}  // namespace ostraka::kv::testing
