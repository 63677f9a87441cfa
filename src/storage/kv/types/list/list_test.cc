// Tests list operations, packed and row-encoded, against a vector.
#include "base/prng.h"
#include "codec/types/collection.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv::testing {
namespace {

using Items = std::vector<std::string>;

std::string list(const Items& items) {
  std::string encoded;
  for (const std::string& item : items) {
    codec::append_item(encoded, item);
  }
  return encoded;
}

std::string quoted(const std::string& item) { return '"' + item + '"'; }

std::string text(const Items& items) {
  std::string out = "[";
  for (const std::string& item : items) {
    out += (out.size() > 1 ? ", " : "") + quoted(item);
  }
  return out + "]";
}

Items numbers(int first, int last) {
  Items items;
  for (int i = first; i <= last; ++i) {
    items.push_back(std::to_string(i));
  }
  return items;
}

struct Numbers {
  std::int64_t first = 0;
  std::int64_t second = 0;
};

class Lists : public ::testing::Test {
 protected:
  std::string run(OpCode code, base::ByteView key, base::ByteView value = {},
                  std::uint32_t flags = 0, Numbers given = {}) {
    Operation operation = op(code, key, value);
    operation.flags = flags;
    operation.number = given.first;
    operation.number2 = given.second;
    return codec::is_read(code) ? replica.read(operation) : replica.run(operation);
  }
  std::string run_with_key2(Operation operation, std::uint32_t flags, base::ByteView key2) {
    operation.flags = flags;
    operation.key2 = key2;
    return replica.run(operation);
  }
  std::string push(base::ByteView key, const Items& items, std::uint32_t flags = 0) {
    return run(OpCode::list_push, key, list(items), flags);
  }
  std::string range(base::ByteView key, std::int64_t first = 0, std::int64_t last = -1) {
    return run(OpCode::list_range, key, {}, 0, {.first = first, .second = last});
  }
  std::string move(base::ByteView from, base::ByteView to, std::uint32_t flags) {
    return run_with_key2(op(OpCode::list_move, from, {}), flags, to);
  }
  std::string insert(base::ByteView key, base::ByteView pivot, base::ByteView value,
                     std::uint32_t flags) {
    return run_with_key2(op(OpCode::list_insert, key, value), flags, pivot);
  }

  World world;
  Replica replica{world, model::ShardId(1)};
};

constexpr std::uint32_t kLeft = codec::kListLeft;
constexpr std::uint32_t kOne = codec::kElementSingle;

TEST_F(Lists, BothEndsGiveAndTake) {
  EXPECT_EQ(push("l", {"b", "c"}), "2");
  EXPECT_EQ(push("l", {"a", "0"}, kLeft), "4");
  EXPECT_EQ(range("l"), text({"0", "a", "b", "c"}));
  EXPECT_EQ(run(OpCode::list_pop, "l", {}, kLeft | kOne), quoted("0"));
  EXPECT_EQ(run(OpCode::list_pop, "l", {}, 0, {.first = 2}), text({"c", "b"}));
  EXPECT_EQ(run(OpCode::list_pop, "l", {}, 0, {.first = 0}), "[]");
  EXPECT_EQ(run(OpCode::list_pop, "l", {}, 0, {.first = 9}), text({"a"}));
  EXPECT_EQ(replica.read(op(OpCode::exists, "l")), "0");
  EXPECT_EQ(run(OpCode::list_pop, "l", {}, kOne), "nil");
  EXPECT_EQ(push("l", {"a"}, codec::kListIfPresent), "0");
  EXPECT_EQ(replica.read(op(OpCode::exists, "l")), "0");
}

TEST_F(Lists, AnotherTypeIsRefusedAndNothingIsDone) {
  replica.run(op(OpCode::set, "s", "text"));
  push("l", {"a"});
  EXPECT_EQ(push("s", {"a"}), "!wrong_type");
  EXPECT_EQ(range("s"), "!wrong_type");
  EXPECT_EQ(move("l", "s", 0), "!wrong_type");
  EXPECT_EQ(move("s", "l", 0), "!wrong_type");
  EXPECT_EQ(move("none", "s", 0), "nil");
  EXPECT_EQ(run(OpCode::list_pop_any, "none", list({"s", "l"}), 0, {.first = 1}), "!wrong_type");
  EXPECT_EQ(range("l"), text({"a"}));
  EXPECT_EQ(replica.read(op(OpCode::type_of, "l")), "4");
}

TEST_F(Lists, TheFirstListThatIsThereIsPopped) {
  push("b", {"1", "2", "3"});
  EXPECT_EQ(run(OpCode::list_pop_any, "a", list({"b", "c"}), kLeft, {.first = 2}),
            "[\"b\", [\"1\", \"2\"]]");
  EXPECT_EQ(run(OpCode::list_pop_any, "a", list({"c"}), kLeft, {.first = 2}), "nil");
}

TEST_F(Lists, AnExpiryStaysWhileThereAreItems) {
  push("l", numbers(1, 1000));
  Operation expire = op(OpCode::expire_at, "l");
  expire.expiry_ms = replica.now_ms + 5000;
  replica.run(expire);
  const std::string deadline = replica.read(op(OpCode::expiry_of, "l"));
  EXPECT_EQ(run(OpCode::list_trim, "l", {}, 0, {.first = 0, .second = 1}), "ok");
  EXPECT_EQ(range("l"), text({"1", "2"}));
  EXPECT_EQ(replica.read(op(OpCode::expiry_of, "l")), deadline);
  EXPECT_EQ(run(OpCode::list_trim, "l", {}, 0, {.first = 5, .second = 6}), "ok");
  EXPECT_EQ(replica.read(op(OpCode::exists, "l")), "0");
}

// Inserts between the two newest items until the positions would exceed their length limit.
TEST_F(Lists, InsertionsAlwaysFindRoom) {
  Items model = {"a", "z"};
  push("l", model);
  for (int i = 0; i < 1000; ++i) {
    const std::string item = std::to_string(i);
    const std::size_t at = model.size() / 2;
    ASSERT_EQ(insert("l", model[at], item, kLeft), std::to_string(model.size() + 1));
    model.insert(model.begin() + static_cast<std::ptrdiff_t>(at), item);
  }
  EXPECT_EQ(range("l"), text(model));
}

// A vector with the semantics of Redis' list commands.
class ListModel : public Lists {
 protected:
  std::int64_t index() {
    const auto size = static_cast<std::int64_t>(model.size());
    return static_cast<std::int64_t>(prng.below(2 * static_cast<std::uint64_t>(size) + 4)) - size -
           2;
  }
  std::string value() { return std::to_string(prng.below(40)); }
  [[nodiscard]] std::pair<std::size_t, std::size_t> span(std::int64_t first,
                                                         std::int64_t last) const {
    const auto size = static_cast<std::int64_t>(model.size());
    first = std::max<std::int64_t>(first < 0 ? first + size : first, 0);
    last = std::min(last < 0 ? last + size : last, size - 1);
    return first > last
               ? std::pair<std::size_t, std::size_t>()
               : std::pair(static_cast<std::size_t>(first), static_cast<std::size_t>(last) + 1);
  }
  [[nodiscard]] Items part(std::int64_t first, std::int64_t last) const {
    const auto [from, to] = span(first, last);
    return {model.begin() + static_cast<std::ptrdiff_t>(from),
            model.begin() + static_cast<std::ptrdiff_t>(to)};
  }

  void push_some(std::size_t count) {
    const bool left = prng.below(2) == 0;
    Items items;
    for (std::size_t i = 0; i < count; ++i) {
      items.push_back(value());
      model.insert(left ? model.begin() : model.end(), items.back());
    }
    EXPECT_EQ(push("l", items, left ? kLeft : 0), std::to_string(model.size()));
  }
  void pop_some() {
    const bool left = prng.below(2) == 0;
    const std::size_t count = std::min<std::size_t>(prng.below(5), model.size());
    Items taken;
    for (std::size_t i = 0; i < count; ++i) {
      taken.push_back(left ? model.front() : model.back());
      model.erase(left ? model.begin() : std::prev(model.end()));
    }
    EXPECT_EQ(run(OpCode::list_pop, "l", {}, left ? kLeft : 0,
                  {.first = static_cast<std::int64_t>(count)}),
              taken.empty() && !was_there ? "nil" : text(taken));
  }
  void turn() {
    const bool from_left = prng.below(2) == 0;
    const bool to_left = prng.below(2) == 0;
    if (model.empty()) {
      return;
    }
    const std::string item = from_left ? model.front() : model.back();
    model.erase(from_left ? model.begin() : std::prev(model.end()));
    model.insert(to_left ? model.begin() : model.end(), item);
    EXPECT_EQ(move("l", "l", (from_left ? kLeft : 0) | (to_left ? codec::kListToLeft : 0)),
              quoted(item));
  }
  void insert_one() {
    const std::string pivot = value();
    const std::string item = value();
    const bool in_front = prng.below(2) == 0;
    const auto found = std::ranges::find(model, pivot);
    std::string expected = was_there ? "-1" : "0";
    if (found != model.end()) {
      model.insert(in_front ? found : std::next(found), item);
      expected = std::to_string(model.size());
    }
    EXPECT_EQ(insert("l", pivot, item, in_front ? kLeft : 0), expected);
  }
  void remove_some() {
    const std::string item = value();
    const auto count = static_cast<std::int64_t>(prng.below(5)) - 2;
    std::int64_t removed = 0;
    const auto turn_around = [&] {
      if (count < 0) {
        std::ranges::reverse(model);
      }
    };
    turn_around();
    std::erase_if(model, [&](const std::string& present) {
      const bool goes = present == item && (count == 0 || removed < std::abs(count));
      removed += goes ? 1 : 0;
      return goes;
    });
    turn_around();
    EXPECT_EQ(run(OpCode::list_remove, "l", item, 0, {.first = count}), std::to_string(removed));
  }
  void set_one() {
    const std::int64_t at = index();
    const auto size = static_cast<std::int64_t>(model.size());
    const std::int64_t from_front = at < 0 ? at + size : at;
    const bool is_there = from_front >= 0 && from_front < size;
    const std::string item = value();
    if (is_there) {
      model[static_cast<std::size_t>(from_front)] = item;
    }
    EXPECT_EQ(run(OpCode::list_set, "l", item, 0, {.first = at}), is_there    ? "ok"
                                                                  : was_there ? "nil"
                                                                              : "!no_such_key");
    EXPECT_EQ(run(OpCode::list_index, "l", {}, 0, {.first = at}), is_there ? quoted(item) : "nil");
  }
  void trim() {
    const auto cut = static_cast<std::int64_t>(prng.below(6));
    const bool to_few = prng.below(20) == 0;
    const std::int64_t first = to_few ? index() : cut;
    const std::int64_t last = to_few ? first + cut : -1 - static_cast<std::int64_t>(prng.below(6));
    model = part(first, last);
    EXPECT_EQ(run(OpCode::list_trim, "l", {}, 0, {.first = first, .second = last}), "ok");
  }
  void look() {
    const std::int64_t first = index();
    const std::int64_t last = index();
    EXPECT_EQ(range("l", first, last), text(part(first, last)));
    const std::string item = value();
    const auto found = std::ranges::find(model, item);
    EXPECT_EQ(run(OpCode::list_find, "l", item, kOne, {.first = 1}),
              found == model.end() ? "nil" : std::to_string(found - model.begin()));
    const auto last_one = std::find(model.rbegin(), model.rend(), item);
    EXPECT_EQ(run(OpCode::list_find, "l", item, kOne, {.first = -1}),
              last_one == model.rend() ? "nil" : std::to_string(model.rend() - last_one - 1));
  }
  void step() {
    was_there = !model.empty();
    switch (prng.below(9)) {
      case 0:
      case 1:
        return push_some(1 + prng.below(4));
      case 2:
        return pop_some();
      case 3:
        return turn();
      case 4:
        return insert_one();
      case 5:
        return remove_some();
      case 6:
        return set_one();
      case 7:
        return trim();
      default:
        return look();
    }
  }

  base::Prng prng{11};
  Items model;
  bool was_there = false;
};

TEST_F(ListModel, RandomOperationsOnSmallAndLargeLists) {
  for (int round = 0; round < 40 && !HasFailure(); ++round) {
    push_some(1 + prng.below(round % 2 == 0 ? 20 : 400));
    for (int i = 0; i < 100 && !HasFailure(); ++i) {
      step();
    }
    ASSERT_EQ(range("l"), text(model)) << "round " << round;
  }
}

}  // namespace
}  // namespace ostraka::kv::testing
