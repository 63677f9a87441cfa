// Tests sorted set operations against a model: packed and row-encoded, with ranks, ranges and
// combinations.
#include "base/prng.h"
#include "codec/command/result_value.h"
#include "codec/types/collection.h"
#include "codec/types/score.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <limits>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv::testing {
namespace {

using codec::DataType;
using Pair = std::pair<double, std::string>;

constexpr double kInfinite = std::numeric_limits<double>::infinity();
constexpr std::uint32_t kWithScores = codec::kElementNames | codec::kElementValues;

std::string list(const std::vector<std::string>& items) {
  std::string encoded;
  for (const std::string& item : items) {
    codec::append_item(encoded, item);
  }
  return encoded;
}

std::string pairs(const std::vector<Pair>& members) {
  std::string encoded;
  for (const auto& [score, name] : members) {
    codec::append_item(encoded, codec::encode_score(score));
    codec::append_item(encoded, name);
  }
  return encoded;
}

class SortedSets : public ::testing::Test {
 protected:
  // Members with scores in an answer.
  std::vector<Pair> members(Replica& from, Operation operation) {
    operation.flags |= operation.code == OpCode::sorted_range ? kWithScores : 0;
    std::string results;
    EXPECT_TRUE(from.machine().read(command({operation}), results).has_value());
    codec::ResultReader reader(results);
    codec::ResultValue name;
    codec::ResultValue score;
    EXPECT_TRUE(reader.next(name).value());
    EXPECT_EQ(name.kind, codec::ValueKind::array);
    std::vector<Pair> found;
    while (reader.next(name).value() && reader.next(score).value()) {
      found.emplace_back(codec::decode_score(score.bytes), name.bytes);
    }
    return found;
  }
  std::string put(const std::string& key, const std::vector<Pair>& given, std::uint32_t flags = 0) {
    const std::string value = pairs(given);
    Operation operation = op(OpCode::sorted_put, key, value);
    operation.flags = flags;
    return replica.run(operation);
  }
  std::string remove(const std::string& key, const std::vector<std::string>& names) {
    const std::string value = list(names);
    Operation operation = op(OpCode::element_remove, key, value);
    operation.flags = codec::flags_for(DataType::sorted_set);
    return replica.run(operation);
  }
  static Operation by_index(base::ByteView key, std::int64_t first, std::int64_t last,
                            std::uint32_t flags = 0) {
    Operation operation = op(OpCode::sorted_range, key);
    operation.number = first;
    operation.number2 = last;
    operation.flags = flags;
    return operation;
  }
  std::vector<Pair> all(const std::string& key) { return members(replica, by_index(key, 0, -1)); }

  World world;
  Replica replica{world, model::ShardId(1)};
};

TEST_F(SortedSets, ScoresHaveTheOrderOfTheirBytes) {
  const std::vector<double> scores = {-kInfinite, -1e300, -2.5, -1, -1e-310, 0,
                                      1e-310,     0.1,    1,    2,  1e300,   kInfinite};
  for (std::size_t i = 0; i + 1 < scores.size(); ++i) {
    EXPECT_LT(codec::encode_score(scores[i]), codec::encode_score(scores[i + 1]));
    EXPECT_EQ(codec::decode_score(codec::encode_score(scores[i])), scores[i]);
    EXPECT_LE(codec::score_bound(scores[i], true), codec::score_bound(scores[i + 1]));
  }
  EXPECT_EQ(codec::score_bound(-0.0), codec::score_bound(0.0));
  EXPECT_TRUE(std::signbit(codec::decode_score(codec::encode_score(-0.0))));
}

TEST_F(SortedSets, FlagsSayWhichScoresChange) {
  EXPECT_EQ(put("z", {{1, "a"}, {2, "b"}, {1, "a"}}), "2");
  EXPECT_EQ(put("z", {{5, "a"}, {5, "c"}}, codec::kScoreIfAbsent), "1");
  EXPECT_EQ(put("z", {{5, "a"}, {5, "d"}}, codec::kScoreIfPresent | codec::kScoreChanged), "1");
  EXPECT_EQ(put("z", {{4, "a"}, {3, "b"}}, codec::kScoreIfGreater | codec::kScoreChanged), "1");
  EXPECT_EQ(put("z", {{4, "a"}, {4, "b"}}, codec::kScoreIfLess | codec::kScoreChanged), "1");
  EXPECT_EQ(all("z"), (std::vector<Pair>{{3, "b"}, {4, "a"}, {5, "c"}}));
  EXPECT_EQ(put("none", {{4, "a"}}, codec::kScoreIfPresent), "0");
  EXPECT_EQ(replica.read(op(OpCode::exists, "none")), "0");
}

TEST_F(SortedSets, ASumThatIsNoNumberChangesNothing) {
  put("z", {{kInfinite, "a"}});
  EXPECT_EQ(put("z", {{-kInfinite, "a"}}, codec::kScoreIncrement), "!overflow");
  EXPECT_EQ(all("z"), (std::vector<Pair>{{kInfinite, "a"}}));
  EXPECT_EQ(put("z", {{std::numeric_limits<double>::quiet_NaN(), "b"}}), "!bad_arguments");
  EXPECT_EQ(put("z", {{0.1, "b"}}, codec::kScoreIncrement).size(), 10U);
  put("z", {{0.2, "b"}}, codec::kScoreIncrement);
  EXPECT_EQ(all("z").front(), (Pair{0.1 + 0.2, "b"}));
}

TEST_F(SortedSets, MinusZeroIsKeptAsZero) {
  put("z", {{0.0, "b"}, {-0.0, "c"}, {0.0, "d"}, {-0.0, "a"}});
  const std::vector<Pair> found = all("z");
  ASSERT_EQ(found.size(), 4U);
  for (std::size_t i = 0; i < 4; ++i) {
    EXPECT_EQ(found[i].second, std::string(1, static_cast<char>('a' + i)));
    EXPECT_FALSE(std::signbit(found[i].first));
  }
  EXPECT_EQ(remove("z", {"a", "b", "c", "d"}), "4");
  EXPECT_EQ(replica.read(op(OpCode::exists, "z")), "0");
}

TEST_F(SortedSets, ElementOperationsCannotPartMembersFromScores) {
  for (const OpCode code : {OpCode::element_put, OpCode::element_take}) {
    const std::string value = list({"a"});
    Operation operation = op(code, "z", value);
    operation.flags = codec::flags_for(DataType::sorted_set);
    EXPECT_EQ(replica.run(operation), "!bad_arguments");
  }
}

TEST_F(SortedSets, AreCombinedWithSets) {
  put("a", {{1, "x"}, {2, "y"}});
  put("b", {{10, "y"}, {kInfinite, "z"}});
  const std::string members_of_set = list({"y", "s"});
  Operation set = op(OpCode::element_put, "s", members_of_set);
  set.flags = codec::flags_for(DataType::set);
  replica.run(set);
  const std::string others = list({"b", "s"});
  Operation combine = op(OpCode::sorted_combine, "a", others);
  combine.flags = codec::kCombineUnion | codec::kCombineScores;
  EXPECT_EQ(members(replica, combine),
            (std::vector<Pair>{{1, "s"}, {1, "x"}, {13, "y"}, {kInfinite, "z"}}));
  const std::string weights =
      codec::encode_score(2) + codec::encode_score(0) + codec::encode_score(-1);
  combine.key2 = weights;
  EXPECT_EQ(members(replica, combine),
            (std::vector<Pair>{{-1, "s"}, {0, "z"}, {2, "x"}, {3, "y"}}));
  combine.flags = codec::kCombineScores | codec::kCombineMin;
  EXPECT_EQ(members(replica, combine), (std::vector<Pair>{{-1, "y"}}));
  combine.key2 = {};
  combine.flags = codec::kCombineScores | codec::kCombineDifference;
  EXPECT_EQ(members(replica, combine), (std::vector<Pair>{{1, "x"}}));
  const std::string sources = list({"a", "b"});
  Operation store = op(OpCode::sorted_combine_store, "a", sources);
  store.flags = codec::kCombineUnion;
  EXPECT_EQ(replica.run(store), "3");
  EXPECT_EQ(all("a"), (std::vector<Pair>{{1, "x"}, {12, "y"}, {kInfinite, "z"}}));
}

// Small and large, growing and shrinking, by few members and by many.
class RandomizedSortedSets : public SortedSets {
 protected:
  void change() {
    const std::uint64_t kind = prng.below(8);
    const std::uint64_t count = prng.chance(1, 3) ? prng.below(400) : 1 + prng.below(5);
    if (kind < 4) {
      std::vector<Pair> given;
      for (std::uint64_t i = 0; i < count + 1; ++i) {
        given.emplace_back(score(), name());
        model_[given.back().second] = given.back().first;
      }
      put("z", given);
    } else if (kind < 6) {
      std::vector<std::string> names;
      for (std::uint64_t i = 0; i < count + 1; ++i) {
        names.push_back(name());
        model_.erase(names.back());
      }
      remove("z", names);
    } else {
      const std::vector<Pair> order = sorted();
      Operation range = by_index("z", static_cast<std::int64_t>(prng.below(order.size() + 1)), 0);
      range.number2 = range.number + static_cast<std::int64_t>(count);
      range.code = OpCode::sorted_remove;
      std::size_t removed = 0;
      for (auto i = static_cast<std::size_t>(range.number);
           i < order.size() && i <= static_cast<std::size_t>(range.number2); ++i, ++removed) {
        model_.erase(order[i].second);
      }
      EXPECT_EQ(replica.run(range), std::to_string(removed));
    }
  }
  void compare() {
    const std::vector<Pair> order = sorted();
    EXPECT_EQ(all("z"), order);
    for (int i = 0; i < 5; ++i) {
      compare_range(order);
    }
    if (order.empty()) {
      return;
    }
    const std::size_t at = prng.below(order.size());
    Operation rank = op(OpCode::sorted_rank, "z");
    rank.key2 = order[at].second;
    EXPECT_EQ(replica.read(rank), std::to_string(at));
    rank.flags = codec::kSortedReverse;
    EXPECT_EQ(replica.read(rank), std::to_string(order.size() - 1 - at));
  }

  base::Prng prng{7};

 private:
  void compare_range(const std::vector<Pair>& order) {
    const double first = score();
    const double last = first + static_cast<double>(prng.below(20));
    std::vector<Pair> expected;
    std::ranges::copy_if(order, std::back_inserter(expected), [&](const Pair& member) {
      return member.first >= first && member.first < last;
    });
    const std::string bounds = list({codec::score_bound(first), codec::score_bound(last)});
    Operation range = op(OpCode::sorted_range, "z", bounds);
    range.flags = codec::kSortedByScore;
    EXPECT_EQ(replica.read(range), std::to_string(expected.size()));
    if (prng.chance(1, 2)) {
      std::ranges::reverse(expected);
      range.flags |= codec::kSortedReverse;
    }
    range.number = static_cast<std::int64_t>(prng.below(30));
    range.number2 = static_cast<std::int64_t>(prng.below(30)) - 1;
    const auto passed = std::min(expected.size(), static_cast<std::size_t>(range.number));
    expected.erase(expected.begin(), expected.begin() + static_cast<std::ptrdiff_t>(passed));
    if (range.number2 >= 0) {
      expected.resize(std::min(expected.size(), static_cast<std::size_t>(range.number2)));
    }
    EXPECT_EQ(members(replica, range), expected);
  }
  [[nodiscard]] std::vector<Pair> sorted() const {
    std::vector<Pair> order;
    order.reserve(model_.size());
    for (const auto& [name, score] : model_) {
      order.emplace_back(score, name);
    }
    std::ranges::sort(order);
    return order;
  }
  double score() { return static_cast<double>(prng.below(100)) / 4 - 10; }
  std::string name() { return "m" + std::to_string(prng.below(700)); }

  std::map<std::string, double> model_;
};

TEST_F(RandomizedSortedSets, IsLikeItsModel) {
  for (int i = 0; i < 120; ++i) {
    change();
    compare();
  }
}

}  // namespace
}  // namespace ostraka::kv::testing
