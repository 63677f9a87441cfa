// Tests of hashes and sets: packed and row-encoded, with generic key operations, and the rows that
// remain in the engine.
#include "codec/types/collection.h"

#include "codec/command/result_value.h"
#include "storage/kv/test_world.h"
#include "storage/kv/types/collection/elements.h"
#include "storage/kv/types/collection/packed.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <string>
#include <vector>

namespace ostraka::kv::testing {
namespace {

using codec::DataType;
using codec::flags_for;

std::string list(const std::vector<std::string>& items) {
  std::string encoded;
  for (const std::string& item : items) {
    codec::append_item(encoded, item);
  }
  return encoded;
}

std::vector<std::string> numbers(int first, int last) {
  std::vector<std::string> names;
  for (int i = first; i <= last; ++i) {
    names.push_back(std::to_string(i));
  }
  return names;
}

class Collections : public ::testing::Test {
 protected:
  // An operation on a set or, with pairs of names and values, on a hash.
  std::string set(OpCode code, base::ByteView key, const std::vector<std::string>& items = {},
                  std::uint32_t flags = 0) {
    return run(code, DataType::set, key, items, flags);
  }
  std::string hash(OpCode code, base::ByteView key, const std::vector<std::string>& items = {},
                   std::uint32_t flags = 0) {
    return run(code, DataType::hash, key, items, flags);
  }
  std::string run(OpCode code, DataType type, base::ByteView key,
                  const std::vector<std::string>& items, std::uint32_t flags) {
    const std::string encoded = list(items);
    Operation operation = op(code, key, encoded);
    operation.flags = flags_for(type, flags);
    return codec::is_read(code) ? replica.read(operation) : replica.run(operation);
  }
  std::string rename(base::ByteView from, base::ByteView to) {
    Operation operation = op(OpCode::rename, from);
    operation.key2 = to;
    return replica.run(operation);
  }
  std::string copy(base::ByteView from, base::ByteView to, model::KeyspaceId keyspace = kSpace) {
    Operation operation = op(OpCode::copy, from);
    operation.key2 = to;
    operation.keyspace2 = keyspace;
    operation.flags = codec::kCopyReplace;
    return replica.run(operation);
  }
  // Rows of elements in the engine.
  std::size_t rows() {
    EXPECT_TRUE(replica.machine().write_out().has_value());
    const auto it = world.engine().iterate({.family = kElementFamily, .lower = {}, .upper = {}});
    std::size_t count = 0;
    for (it->seek_first(); it->valid(); it->next()) {
      ++count;
    }
    return count;
  }
  // Runs long enough to include a full sweep, which follows a pause.
  void collect() {
    for (int i = 0; i < 2000; ++i) {
      static_cast<void>(replica.machine().collect_garbage(100));
    }
  }

  World world;
  Replica replica{world, model::ShardId(1)};
};

constexpr int kLarge = 1000;

TEST_F(Collections, AHashHasFieldsWithValues) {
  EXPECT_EQ(hash(OpCode::element_put, "h", {"b", "1", "a", "2"}), "2");
  EXPECT_EQ(hash(OpCode::element_put, "h", {"b", "3", "c", ""}), "1");
  EXPECT_EQ(hash(OpCode::element_put, "h", {"b", "4"}, codec::kElementAbsent), "0");
  EXPECT_EQ(hash(OpCode::element_get, "h", {"a", "b", "c", "d"}), "[\"2\", \"3\", \"\", nil]");
  EXPECT_EQ(hash(OpCode::element_get, "h", {"b"}, codec::kElementSingle), "\"3\"");
  EXPECT_EQ(hash(OpCode::element_get, "h", {"a", "d"}, codec::kElementPresence), "[1, 0]");
  EXPECT_EQ(hash(OpCode::element_get, "h", {"a", "c"}, codec::kElementLength), "[1, 0]");
  EXPECT_EQ(hash(OpCode::element_all, "h", {}, codec::kElementNames | codec::kElementValues),
            "[\"a\", \"2\", \"b\", \"3\", \"c\", \"\"]");
  EXPECT_EQ(hash(OpCode::element_count, "h"), "3");
  EXPECT_EQ(hash(OpCode::element_remove, "h", {"a", "x", "b", "c"}), "3");
  EXPECT_EQ(replica.read(op(OpCode::exists, "h")), "0");
}

TEST_F(Collections, AnotherTypeIsRefusedAndNothingIsDone) {
  replica.run(op(OpCode::set, "s", "text"));
  EXPECT_EQ(set(OpCode::element_put, "s", {"a"}), "!wrong_type");
  EXPECT_EQ(set(OpCode::element_count, "s"), "!wrong_type");
  set(OpCode::element_put, "m", {"a"});
  EXPECT_EQ(hash(OpCode::element_put, "m", {"a", "1"}), "!wrong_type");
  for (const OpCode code : {OpCode::get, OpCode::string_length, OpCode::get_range}) {
    EXPECT_EQ(replica.read(op(code, "m")), "!wrong_type");
  }
  for (const OpCode code : {OpCode::increment, OpCode::append, OpCode::set_range,
                            OpCode::get_remove, OpCode::get_expire}) {
    EXPECT_EQ(replica.run(op(code, "m", "1")), "!wrong_type");
  }
  EXPECT_EQ(set(OpCode::element_get, "m", {"a"}, codec::kElementPresence), "[1]");
  EXPECT_EQ(replica.read(op(OpCode::type_of, "m")), "2");
  EXPECT_EQ(replica.read(op(OpCode::type_of, "s")), "0");
  EXPECT_EQ(replica.read(op(OpCode::type_of, "none")), "nil");
  EXPECT_EQ(replica.run(op(OpCode::set, "m", "now text")), "ok");
  EXPECT_EQ(replica.read(op(OpCode::get, "m")), "\"now text\"");
}

TEST_F(Collections, BeyondABoundEachElementIsARowOfItsOwn) {
  set(OpCode::element_put, "s", numbers(1, 128));
  EXPECT_EQ(rows(), 0U);
  EXPECT_EQ(set(OpCode::element_put, "s", numbers(100, kLarge)), std::to_string(kLarge - 128));
  EXPECT_EQ(rows(), kLarge);
  EXPECT_EQ(set(OpCode::element_count, "s"), std::to_string(kLarge));
  EXPECT_EQ(set(OpCode::element_remove, "s", {"7", "7", "none"}), "1");
  EXPECT_EQ(set(OpCode::element_get, "s", {"6", "7"}, codec::kElementPresence), "[1, 0]");
  EXPECT_EQ(rows(), kLarge - 1);
  hash(OpCode::element_put, "h", {"small", "1", "large", std::string(kPackedBytesMax, 'x')});
  EXPECT_EQ(rows(), kLarge + 1);
}

TEST_F(Collections, TheRecordIsAsDocumented) {
  hash(OpCode::element_put, "h", {"f", "v"});
  std::string record;
  const std::string key("\0\0\0\1\0\0\0\0h", 9);
  ASSERT_TRUE(world.engine().get(port::Family::data, key, record).value());
  // type 1 with a version; packed, one element, one counted, no attributes; part 1, "f", "v"
  EXPECT_EQ(record,
            std::string("\x41\0\0\0\0\0\0\0\1\0\0\0\0", 13) + std::string("\0\1\1\0\2\1f\1v", 9));
  set(OpCode::element_put, "s", numbers(1, kLarge));
  const std::string set_key("\0\0\0\1\0\0\0\0s", 9);
  ASSERT_TRUE(world.engine().get(port::Family::data, set_key, record).value());
  EXPECT_EQ(record.substr(13), std::string("\1\0\xe8\7\0\0\0\0\0\0\0\2\0\0\0\0s", 17));
}

TEST_F(Collections, WhatIsRemovedOverwrittenOrExpiredIsCollectedLater) {
  const std::vector<std::string> members = numbers(1, kLarge);
  set(OpCode::element_put, "removed", members);
  set(OpCode::element_put, "overwritten", members);
  set(OpCode::element_put, "expired", members);
  set(OpCode::element_put, "stays", members);
  EXPECT_EQ(replica.run(op(OpCode::remove, "removed")), "1");
  replica.run(op(OpCode::set, "overwritten", "x"));
  Operation expire = op(OpCode::expire_in, "expired");
  expire.expiry_ms = 5;
  replica.run(expire);
  replica.advance_time(10);
  replica.run(op(OpCode::remove_expired, "expired"));
  EXPECT_EQ(rows(), 4U * kLarge);
  const std::uint64_t before = replica.hash();
  collect();
  EXPECT_EQ(rows(), std::size_t{kLarge});
  EXPECT_EQ(replica.hash(), before);
  EXPECT_EQ(set(OpCode::element_count, "stays"), std::to_string(kLarge));
}

TEST_F(Collections, ABlindWriteAndARestartLeaveNothingForEver) {
  set(OpCode::element_put, "s", numbers(1, kLarge));
  set(OpCode::element_put, "t", numbers(1, kLarge));
  world.checkpoint();
  collect();
  replica.run(op(OpCode::set, "s", "x"));  // a blind write: the old value is unknown
  collect();
  EXPECT_EQ(rows(), std::size_t{kLarge});
  replica.run(op(OpCode::remove, "t"));
  world.checkpoint();
  replica.stop();
  world.crash();
  replica.restart();
  collect();
  EXPECT_EQ(rows(), 0U);
}

// No gateway sends these operations, but the log could still contain them.
TEST_F(Collections, WhatFitsNoTypeDoesNothing) {
  replica.run(op(OpCode::set, "s", "text"));
  const std::string refused = "!bad_arguments";
  EXPECT_EQ(run(OpCode::element_put, DataType::string, "s", {"a"}, 0), refused);
  EXPECT_EQ(run(OpCode::element_put, DataType::list, "l", {"a"}, 0), refused);
  EXPECT_EQ(run(OpCode::element_get, DataType::string, "s", {"a"}, 0), refused);
  EXPECT_EQ(hash(OpCode::element_put, "h", {"a", "1", "b"}), refused);
  EXPECT_EQ(hash(OpCode::element_put, "h"), refused);
  Operation broken = op(OpCode::element_put, "h", "\xff\xff");
  broken.flags = flags_for(DataType::set);
  EXPECT_EQ(replica.run(broken), refused);
  EXPECT_EQ(replica.read(op(OpCode::get, "s")), "\"text\"");
  EXPECT_EQ(replica.read(op(OpCode::exists, "h")), "0");
}

// A key that is recreated in the entry that removed it does not see the old elements.
TEST_F(Collections, ANewOneHasNothingOfTheOldOne) {
  const std::string many = list(numbers(1, kLarge));
  const std::string others = list(numbers(kLarge, 2 * kLarge));
  Operation put = op(OpCode::element_put, "s", many);
  Operation again = op(OpCode::element_put, "s", others);
  put.flags = again.flags = flags_for(DataType::set);
  EXPECT_EQ(replica.run({put, op(OpCode::remove, "s"), again}), "1000 1 1001");
  EXPECT_EQ(set(OpCode::element_count, "s"), "1001");
  EXPECT_EQ(set(OpCode::element_get, "s", {"1", "2000"}, codec::kElementPresence), "[0, 1]");
}

TEST_F(Collections, RenamingMovesNoElement) {
  set(OpCode::element_put, "s", numbers(1, kLarge));
  EXPECT_EQ(rename("s", "t"), "ok");
  EXPECT_EQ(rows(), kLarge + 1U);  // and the new owner
  EXPECT_EQ(set(OpCode::element_put, "s", numbers(1, 200)), "200");
  EXPECT_EQ(set(OpCode::element_count, "t"), std::to_string(kLarge));
  EXPECT_EQ(rename("t", "u"), "ok");
  collect();
  EXPECT_EQ(rows(), kLarge + 1U + 200U);
  EXPECT_EQ(set(OpCode::element_get, "u", {"1000"}, codec::kElementPresence), "[1]");
  EXPECT_EQ(rename("u", "s"), "ok");  // back to the original key, overwriting it
  collect();
  EXPECT_EQ(rows(), std::size_t{kLarge});
  EXPECT_EQ(set(OpCode::element_count, "s"), std::to_string(kLarge));
}

TEST_F(Collections, ACopyIsIndependentOfItsSource) {
  constexpr model::KeyspaceId kOther{2};
  set(OpCode::element_put, "s", numbers(1, 3 * kLarge));
  EXPECT_EQ(copy("s", "t"), "1");
  EXPECT_EQ(copy("s", "s", kOther), "1");
  set(OpCode::element_remove, "s", {"1"});
  EXPECT_EQ(set(OpCode::element_get, "t", {"1"}, codec::kElementPresence), "[1]");
  EXPECT_EQ(rows(), 9U * kLarge - 1);
  replica.run(op(OpCode::flush_keyspace));
  collect();
  EXPECT_EQ(rows(), 3U * kLarge);
}

TEST_F(Collections, AScanInPagesSeesEveryElementOnce) {
  set(OpCode::element_put, "s", numbers(1, kLarge));
  std::vector<bool> seen(kLarge + 1);
  Operation scan = op(OpCode::element_scan, "s");
  scan.flags = flags_for(DataType::set, codec::kElementNames);
  scan.number2 = 70;
  do {
    std::string results;
    ASSERT_TRUE(replica.machine().read(command({scan}), results).has_value());
    codec::ResultReader reader(results);
    codec::ResultValue value;
    ASSERT_TRUE(reader.next(value).value() && reader.next(value).value());
    scan.number = value.integer;
    ASSERT_TRUE(reader.next(value).value());
    EXPECT_LE(value.integer, 71);
    while (reader.next(value).value()) {
      const auto at = static_cast<std::size_t>(std::stoi(std::string(value.bytes)));
      EXPECT_FALSE(seen[at]);
      seen[at] = true;
    }
  } while (scan.number != 0);
  EXPECT_EQ(std::count(seen.begin(), seen.end(), true), kLarge);
}

TEST_F(Collections, RandomMembersAreMembersAndNoneIsLeftOut) {
  for (const int size : {50, kLarge}) {
    set(OpCode::element_put, "s", numbers(1, size));
    Operation take = op(OpCode::element_take, "s");
    take.flags = flags_for(DataType::set);
    take.number = 7;
    for (int left = size; left > 0; left -= 7) {
      take.number2 = left;
      replica.run(take);
      EXPECT_EQ(set(OpCode::element_count, "s"), std::to_string(std::max(left - 7, 0)));
    }
    EXPECT_EQ(replica.read(op(OpCode::exists, "s")), "0");
  }
}

TEST_F(Collections, SetsAreCombined) {
  set(OpCode::element_put, "a", numbers(1, 300));
  set(OpCode::element_put, "b", numbers(299, 310));
  set(OpCode::element_put, "c", {"300", "x"});
  EXPECT_EQ(set(OpCode::set_combine, "a", {"b"}), "[\"299\", \"300\"]");
  EXPECT_EQ(set(OpCode::set_combine, "a", {"b", "c"}), "[\"300\"]");
  EXPECT_EQ(set(OpCode::set_combine, "a", {"none"}), "[]");
  EXPECT_EQ(set(OpCode::set_combine, "c", {"a"}, codec::kCombineDifference), "[\"x\"]");
  EXPECT_EQ(
      set(OpCode::set_combine, "c", {"none", "b"}, codec::kCombineUnion | codec::kCombineCount),
      "13");
  EXPECT_EQ(set(OpCode::set_store, "a", {"a", "b"}), "2");
  EXPECT_EQ(set(OpCode::element_count, "a"), "2");
  EXPECT_EQ(set(OpCode::set_store, "a", {"none"}), "0");
  EXPECT_EQ(replica.read(op(OpCode::exists, "a")), "0");
}

TEST_F(Collections, ASplitTakesTheElementsAlong) {
  constexpr model::KeyspaceId kCut = model::kPartitionedFirst;
  const StateMachineOptions options{.learns_bounds = true, .write_behind_bytes = 1U << 20};
  Replica parent(world, model::ShardId(2), {}, options);
  parent.define({.keyspace = kCut,
                 .partition = model::Partition::range,
                 .lower = "",
                 .upper = "",
                 .epoch = model::Epoch(1)});
  const std::string members = list(numbers(1, kLarge));
  const auto on = [&](OpCode code, base::ByteView key, base::ByteView value = {}) {
    return Operation{.code = code,
                     .keyspace = kCut,
                     .flags = flags_for(DataType::set),
                     .key = key,
                     .value = value};
  };
  using namespace std::string_literals;
  for (const std::string& key : {"a"s, "m"s, "m\0"s, "z"s}) {
    EXPECT_EQ(parent.run(on(OpCode::element_put, key, members)), "1000");
  }
  parent.split(model::ShardId(3), "m");
  ASSERT_TRUE(parent.machine().write_out().has_value());
  Replica child(world, model::ShardId(3), {}, options);
  EXPECT_EQ(child.read(on(OpCode::element_count, "m")), "1000");
  parent.run(Operation{.code = OpCode::flush_keyspace, .keyspace = kCut});
  EXPECT_EQ(rows(), 4U * kLarge);
  ASSERT_TRUE(parent.machine().write_out().has_value());
  EXPECT_EQ(rows(), 3U * kLarge);
  for (const std::string& key : {"m"s, "m\0"s, "z"s}) {
    EXPECT_EQ(child.read(on(OpCode::element_count, key)), "1000");
    EXPECT_EQ(child.run(on(OpCode::element_remove, key, members)), "1000");
  }
  ASSERT_TRUE(child.machine().erase().has_value());
  EXPECT_EQ(rows(), 0U);
}

}  // namespace
}  // namespace ostraka::kv::testing
