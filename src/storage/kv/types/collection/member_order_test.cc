// Tests the order of small hashes and integer sets in a keyspace with Redis' member order.
#include "storage/kv/types/collection/member_order.h"

#include "base/prng.h"
#include "codec/types/collection.h"
#include "codec/types/field_expiry.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::kv::testing {
namespace {

using codec::DataType;
using Names = std::vector<std::string>;

std::string quoted_list(const Names& names) {
  std::string text;
  for (const std::string& name : names) {
    text += (text.empty() ? "\"" : ", \"") + name + '"';
  }
  return "[" + text + "]";
}

class MemberOrderTest : public ::testing::Test {
 protected:
  explicit MemberOrderTest(model::MemberOrder order = model::MemberOrder::redis) {
    replica_.define(
        {.keyspace = model::kPartitionedFirst, .lower = {}, .upper = {}, .member_order = order});
  }

  std::string run(Operation operation, const Names& items = {}) {
    std::string encoded;
    for (const std::string& item : items) {
      codec::append_item(encoded, item);
    }
    operation.keyspace = model::kPartitionedFirst;
    operation.key = operation.key.empty() ? "k" : operation.key;
    operation.value = items.empty() ? operation.value : encoded;
    return codec::is_read(operation.code) ? replica_.read(operation) : replica_.run(operation);
  }
  std::string put(DataType type, const Names& items) {
    return run({.code = OpCode::element_put, .flags = codec::flags_for(type)}, items);
  }
  std::string remove_field(const std::string& name) {
    return run({.code = OpCode::element_remove, .flags = codec::flags_for(DataType::hash)}, {name});
  }
  std::string names(DataType type, OpCode code = OpCode::element_all, base::ByteView key = {}) {
    return run({.code = code,
                .flags = codec::flags_for(type, codec::kElementNames),
                .number2 = 1,
                .key = key});
  }

  World world_;
  Replica replica_{world_, model::ShardId(2), {}, {.learns_bounds = true, .write_behind_bytes = 0}};
};

class StorageOrderTest : public MemberOrderTest {
 protected:
  StorageOrderTest() : MemberOrderTest(model::MemberOrder::storage) {}
};

TEST_F(StorageOrderTest, SmallCollectionsStayInBytewiseOrder) {
  put(DataType::hash, {"z", "1", "a", "2"});
  EXPECT_EQ(names(DataType::hash), quoted_list({"a", "z"}));
  run({.code = OpCode::remove});
  put(DataType::set, {"9", "10"});
  EXPECT_EQ(names(DataType::set), quoted_list({"10", "9"}));
}

TEST_F(MemberOrderTest, AnUpdateKeepsAFieldsPlaceAndAReinsertionDoesNot) {
  put(DataType::hash, {"z", "1", "m", "2", "a", "3"});
  put(DataType::hash, {"z", "4"});
  run({.code = OpCode::hash_increment, .number = 1, .key2 = "b"});
  remove_field("m");
  put(DataType::hash, {"m", "5"});
  EXPECT_EQ(names(DataType::hash), quoted_list({"z", "a", "b", "m"}));
  run({.code = OpCode::copy, .key2 = "copy"});
  EXPECT_EQ(names(DataType::hash, OpCode::element_all, "copy"), quoted_list({"z", "a", "b", "m"}));
}

TEST_F(MemberOrderTest, AnExpiredFieldIsHiddenAndLosesItsPlace) {
  run({.code = OpCode::field_put,
       .flags = codec::kFieldSetsExpiry | codec::kFieldFromNow,
       .expiry_ms = 10},
      {"z", "1"});
  put(DataType::hash, {"m", "2", "a", "3"});
  EXPECT_EQ(names(DataType::hash), quoted_list({"z", "m", "a"}));
  replica_.advance_time(20);
  EXPECT_EQ(names(DataType::hash), quoted_list({"m", "a"}));
  put(DataType::hash, {"z", "4"});
  EXPECT_EQ(names(DataType::hash), quoted_list({"m", "a", "z"}));
}

// The hash becomes row-encoded on the way, and the names of removed fields are dropped many times.
TEST_F(MemberOrderTest, RandomInsertionsAndRemovalsMatchAList) {
  base::Prng prng(1);
  Names expected;
  for (int step = 0; step < 1500; ++step) {
    const bool is_growing = step < 500 || expected.size() < 3;
    if (prng.chance(is_growing ? 4 : 1, 5) || expected.empty()) {
      const std::string name = "f" + std::to_string(prng.below(2000));
      put(DataType::hash, {name, "value"});
      if (std::ranges::find(expected, name) == expected.end()) {
        expected.push_back(name);
      }
    } else {
      const std::string name = expected[prng.below(expected.size())];
      remove_field(name);
      std::erase(expected, name);
    }
    if (step % 25 == 0) {
      ASSERT_EQ(names(DataType::hash), quoted_list(expected)) << "step " << step;
    }
  }
}

TEST_F(MemberOrderTest, AHashKeepsEveryFieldAcrossTheSizeLimit) {
  Names fields;
  Names items;
  for (std::uint64_t i = kOrderedMembersMax; i > 0; --i) {
    fields.push_back("f" + std::to_string(i));
    items.insert(items.end(), {fields.back(), "value"});
  }
  put(DataType::hash, items);
  EXPECT_EQ(names(DataType::hash, OpCode::element_scan), "[0, " + quoted_list(fields) + "]");
  put(DataType::hash, {"extra", "value"});
  EXPECT_FALSE(names(DataType::hash, OpCode::element_scan).starts_with("[0, "));
  remove_field(fields.front());
  fields.erase(fields.begin());
  fields.emplace_back("extra");
  EXPECT_EQ(names(DataType::hash), quoted_list(fields));
}

TEST_F(MemberOrderTest, OnlyASetOfIntegersIsInNumericOrder) {
  put(DataType::set, {"10", "-3", "9", "-20"});
  const std::string numeric = quoted_list({"-20", "-3", "9", "10"});
  EXPECT_EQ(names(DataType::set), numeric);
  EXPECT_EQ(run({.code = OpCode::set_combine, .flags = codec::kCombineUnion}), numeric);
  put(DataType::set, {"09"});
  EXPECT_EQ(names(DataType::set), quoted_list({"-20", "-3", "09", "10", "9"}));
}

}  // namespace
}  // namespace ostraka::kv::testing
