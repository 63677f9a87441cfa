// Tests random operations on hashes, sets, sorted sets and strings against a map. Restarts,
// batching and garbage collection must not change any result.
#include "base/prng.h"
#include "codec/command/result_value.h"
#include "codec/types/collection.h"
#include "codec/types/score.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ostraka::kv::testing {
namespace {

using codec::DataType;

constexpr std::array<base::ByteView, 4> kKeys = {"", "a", "b", "ab"};

struct Value {
  DataType type = DataType::string;
  std::map<std::string, std::string> elements;
};

// Answers as Replica::run() gives them.
class Model {
 public:
  std::string put(const std::string& key, DataType type, const std::vector<std::string>& names,
                  const std::string& value) {
    if (is_other(key, type)) {
      return "!wrong_type";
    }
    Value& at = values_[key];
    at.type = type;
    const std::size_t before = at.elements.size();
    for (const std::string& name : names) {
      at.elements[name] = type == DataType::set ? "" : value;
    }
    return std::to_string(at.elements.size() - before);
  }
  std::string remove(const std::string& key, DataType type, const std::vector<std::string>& names) {
    if (is_other(key, type)) {
      return "!wrong_type";
    }
    std::size_t removed = 0;
    if (values_.contains(key)) {
      for (const std::string& name : names) {
        removed += values_[key].elements.erase(name);
      }
      if (values_[key].elements.empty()) {
        values_.erase(key);
      }
    }
    return std::to_string(removed);
  }
  std::string remove(const std::string& key) { return std::to_string(values_.erase(key)); }
  void set(const std::string& key) { values_[key] = {}; }
  std::string rename(const std::string& from, const std::string& to) {
    if (!values_.contains(from)) {
      return "!no_such_key";
    }
    const Value value = values_[from];
    values_.erase(from);
    values_[to] = value;
    return "ok";
  }
  std::string copy(const std::string& from, const std::string& to) {
    if (from == to) {
      return "!same_object";
    }
    if (values_.contains(from)) {
      values_[to] = values_[from];
    }
    return values_.contains(from) ? "1" : "0";
  }
  void clear() { values_.clear(); }

  // Sorted, since the order of elements means nothing.
  std::vector<std::string> all(const std::string& key) const {
    std::vector<std::string> items;
    if (const auto found = values_.find(key); found != values_.end()) {
      for (const auto& [name, value] : found->second.elements) {
        items.push_back(name + "=" + value);
      }
    }
    std::ranges::sort(items);
    return items;
  }
  DataType type(const std::string& key) const {
    const auto found = values_.find(key);
    return found == values_.end() ? DataType::set : found->second.type;
  }

 private:
  bool is_other(const std::string& key, DataType type) const {
    const auto found = values_.find(key);
    return found != values_.end() && found->second.type != type;
  }

  std::map<std::string, Value> values_;
};

class RandomizedRun {
 public:
  explicit RandomizedRun(std::uint64_t seed) : prng_(seed) {
    if (prng_.chance(1, 2)) {
      shaken_world_.hold_jobs();
    }
  }

  void step() {
    if (prng_.chance(1, 3)) {
      shaken_world_.run_jobs();
    }
    const std::uint64_t kind = prng_.below(12);
    if (kind == 0) {
      shaken_world_.checkpoint();
    } else if (kind == 1) {
      shaken_.stop();
      shaken_world_.crash();
      shaken_.restart(1 + prng_.below(5));
    } else if (kind == 2) {
      static_cast<void>(shaken_.machine().collect_garbage(10));
    } else {
      write();
    }
  }

  void compare() {
    shaken_.apply_rest();
    EXPECT_EQ(steady_.hash(), shaken_.hash());
    for (const base::ByteView key : kKeys) {
      EXPECT_EQ(elements(steady_, key), model_.all(std::string(key)));
      EXPECT_EQ(elements(shaken_, key), model_.all(std::string(key)));
    }
  }

  // After all keys are removed, no rows remain.
  void end() {
    run(op(OpCode::remove, kKeys[1]), model_.remove(std::string(kKeys[1])));
    run(op(OpCode::flush_keyspace), "ok");
    shaken_.apply_rest();
    for (Replica* const replica : {&steady_, &shaken_}) {
      ASSERT_TRUE(replica->machine().write_out().has_value());
      for (int i = 0; i < 2000; ++i) {
        static_cast<void>(replica->machine().collect_garbage(100));
      }
    }
    for (World* const world : {&steady_world_, &shaken_world_}) {
      const auto it =
          world->engine().iterate({.family = port::Family::history, .lower = {}, .upper = {}});
      it->seek_first();
      EXPECT_FALSE(it->valid());
    }
  }

 private:
  std::vector<std::string> elements(Replica& replica, base::ByteView key) {
    const DataType type = model_.type(std::string(key));
    if (type == DataType::string) {
      return {};
    }
    Operation all = op(OpCode::element_all, key);
    all.flags = codec::flags_for(type, codec::kElementNames | codec::kElementValues);
    std::string results;
    EXPECT_TRUE(replica.machine().read(command({all}), results).has_value());
    codec::ResultReader reader(results);
    codec::ResultValue name;
    codec::ResultValue value;
    EXPECT_TRUE(reader.next(name).value());
    std::vector<std::string> items;
    while (reader.next(name).value() && reader.next(value).value()) {
      items.push_back(std::string(name.bytes) + "=" + std::string(value.bytes));
    }
    std::ranges::sort(items);
    return items;
  }

  void run(const Operation& operation, const std::string& expected) {
    const std::string encoded = command({operation});
    EXPECT_EQ(steady_.apply({}, {encoded}), std::vector{expected});
    shaken_.append({}, {encoded});
    if (prng_.chance(2, 3)) {
      shaken_.apply_rest();
    }
  }

  void write() {
    const std::string key(kKeys[prng_.below(kKeys.size())]);
    const std::string other(kKeys[prng_.below(kKeys.size())]);
    constexpr std::array kTypes = {DataType::hash, DataType::set, DataType::sorted_set};
    const DataType type = kTypes[prng_.below(kTypes.size())];
    const std::uint64_t kind = prng_.below(20);
    Operation operation = op(OpCode::rename, key);
    operation.key2 = other;
    if (kind == 0) {
      operation.code = OpCode::remove;
      run(operation, model_.remove(key));
    } else if (kind == 1) {
      operation.code = OpCode::set;
      model_.set(key);
      run(operation, "ok");
    } else if (kind < 5) {
      run(operation, model_.rename(key, other));
    } else if (kind == 5) {
      operation.code = OpCode::copy;
      operation.flags = codec::kCopyReplace;
      run(operation, model_.copy(key, other));
    } else if (kind == 6 && prng_.chance(1, 3)) {
      operation.code = OpCode::flush_keyspace;
      model_.clear();
      run(operation, "ok");
    } else {
      change(operation, type, kind < 14);
    }
  }

  void change(Operation operation, DataType type, bool puts) {
    std::vector<std::string> names;
    const std::uint64_t first = prng_.below(300);
    const std::uint64_t last = first + prng_.below(150);
    for (std::uint64_t i = first; i <= last; ++i) {
      names.push_back(std::to_string(i));
    }
    const bool scores = puts && type == DataType::sorted_set;
    const std::uint64_t number = prng_.below(100);
    const std::string value =
        scores ? codec::encode_score(static_cast<double>(number)) : std::string(number, 'v');
    std::string list;
    for (const std::string& name : names) {
      if (scores) {
        codec::append_item(list, value);
      }
      codec::append_item(list, name);
      if (puts && type == DataType::hash) {
        codec::append_item(list, value);
      }
    }
    operation.code = puts ? OpCode::element_put : OpCode::element_remove;
    operation.flags = codec::flags_for(type);
    if (scores) {
      operation.code = OpCode::sorted_put;
      operation.flags = 0;
    }
    operation.value = list;
    const std::string key(operation.key);
    run(operation, puts ? model_.put(key, type, names, value) : model_.remove(key, type, names));
  }

  base::Prng prng_;
  World steady_world_;
  World shaken_world_;
  Replica steady_{steady_world_, model::ShardId(3)};
  Replica shaken_{
      shaken_world_,
      model::ShardId(3),
      {},
      {.write_behind_bytes = prng_.chance(1, 2) ? prng_.below(20'000) : std::size_t{1} << 20,
       .cache_bytes = prng_.chance(1, 2) ? prng_.below(8000) : std::size_t{1} << 20}};
  Model model_;
};

TEST(CollectionModel, RandomOperationsGiveWhatTheModelGives) {
  for (std::uint64_t seed = 1; seed <= 15 && !::testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RandomizedRun randomized(seed);
    for (int i = 0; i < 100; ++i) {
      randomized.step();
      if (i % 20 == 0) {
        randomized.compare();
      }
    }
    randomized.compare();
    randomized.end();
  }
}

}  // namespace
}  // namespace ostraka::kv::testing
