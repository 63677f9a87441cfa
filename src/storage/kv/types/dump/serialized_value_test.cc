// Tests that put_value restores the output of value_of, and rejects invalid values.
#include "storage/kv/types/dump/serialized_value.h"

#include "codec/command/result_value.h"
#include "codec/types/collection.h"
#include "codec/types/field_expiry.h"
#include "codec/types/repeated_key.h"
#include "codec/types/score.h"
#include "codec/types/stream.h"
#include "model/cluster_version.h"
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

using codec::DataType;

std::string list_of_texts(const std::vector<std::string>& texts) {
  std::string list;
  for (const std::string& text : texts) {
    codec::append_item(list, text);
  }
  return list;
}

std::string id_at(int ms) {
  return codec::encode_stream_id({.ms = static_cast<std::uint64_t>(ms), .number = 0});
}

std::string made_of(DataType type, const std::vector<SerializedValue::Element>& elements) {
  SerializedValueWriter writer(type, 0);
  for (const SerializedValue::Element& element : elements) {
    writer.add(element);
  }
  writer.end_list();
  if (type == DataType::stream) {
    writer.add(SerializedValue::StreamMeta{.last = {.ms = 5}, .max_removed = {}, .added = 5});
    writer.end_list();
  }
  return std::string(writer.encoded());
}

// The parameter is the number of elements, which selects the packed or row encoding.
class WholeValues : public ::testing::TestWithParam<int> {
 protected:
  static Operation on(base::ByteView key, Operation operation) {
    operation.keyspace = kSpace;
    operation.key = key;
    return operation;
  }
  std::string write(const Operation& operation) { return replica_.run(on("from", operation)); }
  std::string fetch() {
    std::string results;
    codec::ResultValue value;
    EXPECT_TRUE(replica_.machine().read(command({op(OpCode::value_of, "from")}), results));
    EXPECT_TRUE(codec::ResultReader(results).take(value));
    return std::string(value.bytes);
  }
  // Overwrites a row-encoded collection of another type.
  void carry() {
    const std::vector<std::string> old(300, "old");
    replica_.run(op(OpCode::list_push, "to", list_of_texts(old)));
    replica_.run(on("to", {.code = OpCode::expire_in, .expiry_ms = 5}));
    EXPECT_EQ(replica_.run(op(OpCode::put_value, "to", fetch())), "ok");
    expect_alike({.code = OpCode::type_of});
    expect_alike({.code = OpCode::expiry_of});
  }
  void expect_alike(const Operation& operation) {
    const std::string expected = write(operation);
    EXPECT_FALSE(expected.starts_with('!')) << expected;
    EXPECT_EQ(replica_.run(on("to", operation)), expected) << static_cast<int>(operation.code);
  }
  // Names, each followed by a value if `values` is set.
  static std::string names(bool values) {
    std::vector<std::string> texts;
    for (int i = 0; i < GetParam(); ++i) {
      texts.push_back(i == 0 ? std::string() : "n" + std::to_string(i));
      if (values) {
        texts.push_back(std::to_string(i * 7));
      }
    }
    return list_of_texts(texts);
  }

  World world_;
  Replica replica_{world_, model::ShardId(1)};
};

TEST_P(WholeValues, String) {
  const std::string text(static_cast<std::size_t>(GetParam() - 4), '\0');
  write({.code = OpCode::set_for, .expiry_ms = 1000, .value = text});
  carry();
  expect_alike({.code = OpCode::get});
}

TEST_P(WholeValues, List) {
  write({.code = OpCode::list_push, .value = names(true)});
  write({.code = OpCode::list_insert, .key2 = "n2", .value = "between"});
  carry();
  expect_alike({.code = OpCode::list_pop, .number = 2});
  expect_alike({.code = OpCode::list_range, .number2 = -1});
}

TEST_P(WholeValues, Set) {
  const std::uint32_t set = codec::flags_for(DataType::set);
  write({.code = OpCode::element_put, .flags = set, .value = names(false)});
  write({.code = OpCode::expire_in, .expiry_ms = 1000});
  carry();
  expect_alike({.code = OpCode::element_all, .flags = set | codec::kElementNames});
  replica_.advance_time(1000);
  EXPECT_EQ(replica_.read(op(OpCode::exists, "to")), "0");
}

TEST_P(WholeValues, SortedSet) {
  std::vector<std::string> pairs{codec::encode_score(-std::numeric_limits<double>::infinity()), ""};
  for (int i = 1; i < GetParam(); ++i) {
    pairs.insert(pairs.end(), {codec::encode_score(i % 5), "n" + std::to_string(i)});
  }
  write({.code = OpCode::sorted_put, .value = list_of_texts(pairs)});
  carry();
  expect_alike({.code = OpCode::sorted_rank, .key2 = "n3"});
  expect_alike({.code = OpCode::sorted_range,
                .flags = codec::kElementNames | codec::kElementValues,
                .number2 = -1});
}

TEST_P(WholeValues, HashWhoseFieldsExpireBeforeOnTheWayAndAfterwards) {
  const std::uint32_t hash = codec::flags_for(DataType::hash);
  const Operation count{.code = OpCode::element_count, .flags = hash};
  write({.code = OpCode::element_put, .flags = hash, .value = names(true)});
  for (const int field : {1, 2, 3}) {
    write({.code = OpCode::field_expire,
           .flags = codec::kFieldSetsExpiry | codec::kFieldFromNow,
           .expiry_ms = std::int64_t{field} * 100,
           .value = list_of_texts({"n" + std::to_string(field)})});
  }
  replica_.advance_time(100);
  const std::string value = fetch();
  replica_.advance_time(100);
  replica_.run(op(OpCode::put_value, "to", value));
  expect_alike(
      {.code = OpCode::element_all,
       .flags = hash | codec::kElementNames | codec::kElementValues | codec::kElementExpiries});
  EXPECT_EQ(replica_.read(on("to", count)), std::to_string(GetParam() - 2));
  replica_.advance_time(100);
  EXPECT_EQ(replica_.read(on("to", count)), std::to_string(GetParam() - 3));
}

TEST_P(WholeValues, StreamWithGroups) {
  const std::string fields = list_of_texts({"f", "v"});
  const auto read = [](const std::string& consumer) {
    return list_of_texts({"g", consumer, codec::make_stream_start(codec::StreamStart::group)});
  };
  for (int i = 1; i <= GetParam(); ++i) {
    write({.code = OpCode::stream_add, .key2 = id_at(i), .value = fields});
  }
  write({.code = OpCode::stream_group_create, .key2 = "g", .value = id_at(0)});
  write({.code = OpCode::stream_group_create, .number = -1, .key2 = "", .value = id_at(2)});
  write({.code = OpCode::stream_consumer_create, .key2 = "g", .value = "idle"});
  write({.code = OpCode::stream_read_group, .number = 1, .key2 = read("ben")});
  replica_.advance_time(10);
  write({.code = OpCode::stream_read_group, .number = GetParam() - 2, .key2 = read("anna")});
  EXPECT_EQ(write({.code = OpCode::stream_remove, .value = id_at(2)}), "1");
  replica_.advance_time(10);
  carry();
  expect_alike({.code = OpCode::stream_info, .flags = codec::kStreamFull});
  expect_alike({.code = OpCode::stream_acknowledge, .key2 = "g", .value = id_at(1)});
  expect_alike({.code = OpCode::stream_pending, .key2 = "g"});
  expect_alike({.code = OpCode::stream_groups});

  write({.code = OpCode::stream_trim, .flags = codec::kStreamTrimLength});
  carry();
  expect_alike({.code = OpCode::stream_info, .flags = codec::kStreamFull});
}

INSTANTIATE_TEST_SUITE_P(Elements, WholeValues, ::testing::Values(4, 200));

class WholeValueEdges : public ::testing::Test {
 protected:
  std::string put(base::ByteView value) { return replica_.run(op(OpCode::put_value, "k", value)); }

  World world_;
  Replica replica_{world_, model::ShardId(1)};
};

TEST_F(WholeValueEdges, NothingOrWhatHasExpiredRemovesTheKey) {
  SerializedValueWriter expired(DataType::list, replica_.now_ms);
  expired.add(SerializedValue::Element{.value = "item"});
  expired.end_list();
  const std::string no_fields = made_of(DataType::hash, {{.name = "f", .expiry_ms = 1}});
  for (const base::ByteView value :
       {base::ByteView(), expired.encoded(), base::ByteView(no_fields)}) {
    replica_.run(op(OpCode::set, "k", "old"));
    EXPECT_EQ(put(value), "ok");
    EXPECT_EQ(replica_.read(op(OpCode::value_of, "k")), "nil");
  }
}

TEST_F(WholeValueEdges, OnlyTheTypesThatAreAskedFor) {
  replica_.run(op(OpCode::set, "k", "v"));
  Operation asking = op(OpCode::value_of, "k");
  const std::string any = replica_.read(asking);
  asking.flags = 1U << static_cast<unsigned>(DataType::set);
  EXPECT_EQ(replica_.read(asking), "!wrong_type");
  asking.flags |= 1U << static_cast<unsigned>(DataType::string);
  EXPECT_EQ(replica_.read(asking), any);
}

TEST_F(WholeValueEdges, TheBytesAreThoseOfTheFormat) {
  EXPECT_EQ(put(base::ByteView("\1\0\0\1\0\2hi\0\0", 10)), "ok");
  EXPECT_EQ(replica_.read(op(OpCode::get, "k")), "\"hi\"");
}

TEST_F(WholeValueEdges, WhatNoKeyCouldHoldHasNoEffect) {
  const std::string fields = list_of_texts({"f", "v"});
  const std::string good = made_of(DataType::stream, {{.name = id_at(1), .value = fields}});
  std::vector<std::string> bad{
      good + '\0', '\2' + good.substr(1),
      // NOLINTNEXTLINE(clang-analyzer-optin.core.EnumCastOutOfRange): an unknown type, on purpose
      made_of(static_cast<DataType>(6), {{}}), made_of(DataType::string, {}),
      made_of(DataType::string, {{}, {}}), made_of(DataType::list, {}),
      made_of(DataType::list, {{.name = "n"}}), made_of(DataType::set, {{.value = "v"}}),
      made_of(DataType::set, {{.expiry_ms = 1}}),
      made_of(DataType::set, {{.name = std::string((1U << 20U) + 1, 'n')}}),
      made_of(DataType::hash, {{.expiry_ms = codec::kFieldExpiryMax + 1}}),
      made_of(DataType::sorted_set, {{.value = "short"}}),
      made_of(DataType::sorted_set, {{.value = std::string(8, '\xff')}}),
      made_of(DataType::stream, {{.name = id_at(0), .value = fields}}),
      made_of(DataType::stream, {{.name = id_at(6), .value = fields}}),
      made_of(DataType::stream, {{.name = id_at(1), .value = list_of_texts({"f"})}}),
      made_of(DataType::stream,
              {{.name = id_at(2), .value = fields}, {.name = id_at(2), .value = fields}})};
  for (std::size_t size = 1; size < good.size(); ++size) {
    bad.push_back(good.substr(0, size));
  }
  replica_.run(op(OpCode::set, "k", "old"));
  for (std::size_t i = 0; i < bad.size(); ++i) {
    EXPECT_EQ(put(bad[i]), "!bad_arguments") << i;
  }
  EXPECT_EQ(replica_.read(op(OpCode::get, "k")), "\"old\"");
  EXPECT_EQ(put(good), "ok");
}

TEST(WholeValueBounds, WriterAndReaderEndAtTheSameElement) {
  SerializedValueWriter writer(DataType::list, 0);
  for (int i = 0; i < 1'000'000; ++i) {
    writer.add(SerializedValue::Element());
  }
  EXPECT_FALSE(writer.is_too_large());
  EXPECT_TRUE(decode_serialized_value(std::string(writer.encoded()) + '\0').has_value());
  writer.add(SerializedValue::Element());
  EXPECT_TRUE(writer.is_too_large());
  EXPECT_FALSE(decode_serialized_value(std::string(writer.encoded()) + '\0').has_value());
}

// Replicas of released versions have no limit on the repetitions of a key.
TEST(RepeatedKeys, TheLimitStartsWithItsClusterVersion) {
  constexpr std::int64_t kKeyBytes = std::int64_t{256} << 10;
  World world;
  Replica replica(world, model::ShardId(1));
  replica.raise_version(model::ClusterVersion(4));
  const std::vector<std::string> items(codec::rows_max_for(kKeyBytes), "item");
  replica.run(op(OpCode::list_push, "l", list_of_texts(items)));
  replica.run(op(OpCode::list_push, "l", list_of_texts({"one too many"})));
  Operation fetch = op(OpCode::value_of, "l");
  fetch.number = kKeyBytes;
  EXPECT_FALSE(replica.run(fetch).starts_with('!'));
  replica.raise_version(model::kClusterVersionLongNames);
  EXPECT_TRUE(replica.run(fetch).starts_with("!refused"));
  Operation pop = op(OpCode::list_pop, "l");
  pop.number = 1;
  replica.run(pop);
  EXPECT_FALSE(replica.run(fetch).starts_with('!'));
}

// A rename that moves no rows gives a long key a list of any length.
TEST(RepeatedKeys, ARewriteOfAListIsLimited) {
  const std::string key(std::size_t{256} << 10, 'k');
  const auto rows_max = static_cast<std::int64_t>(codec::rows_max_for(key.size()));
  World world;
  Replica replica(world, model::ShardId(1));
  replica.raise_version(model::kClusterVersionLongNames);
  std::vector<std::string> items(70'000, "common");
  std::fill_n(items.begin(), rows_max + 1, "rare");
  replica.run(op(OpCode::list_push, "l", list_of_texts(items)));
  Operation rename = op(OpCode::rename, "l");
  rename.key2 = key;
  EXPECT_EQ(replica.run(rename), "ok");
  Operation trim = op(OpCode::list_trim, key);
  Operation remove = op(OpCode::list_remove, key, "common");
  trim.flags = remove.flags = codec::kListLong;
  trim.number2 = rows_max;
  EXPECT_TRUE(replica.run(trim).starts_with("!refused"));
  EXPECT_TRUE(replica.run(remove).starts_with("!refused"));
  trim.number2 = 9;
  EXPECT_EQ(replica.run(trim), "ok");
}

}  // namespace
}  // namespace ostraka::kv::testing
