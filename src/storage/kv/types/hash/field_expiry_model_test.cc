// Tests random operations on hashes with field expiries against a model that drops each field
// exactly on time. Restarts, batching and the leader's removals must not change any result.
#include "base/prng.h"
#include "codec/command/result_value.h"
#include "codec/types/collection.h"
#include "codec/types/field_expiry.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace ostraka::kv::testing {
namespace {

class FieldTrial {
 public:
  explicit FieldTrial(std::uint64_t seed) : prng_(seed) {
    if (prng_.chance(1, 2)) {
      shaken_world_.hold_jobs();
    }
  }

  void step() {
    const std::string key = any_key();
    const std::uint64_t kind = prng_.below(20);
    if (kind < 5) {
      put(key);
    } else if (kind < 9) {
      expire(key);
    } else if (kind < 12) {
      change_plainly(key);
    } else if (kind < 13) {
      change_key(key);
    } else if (kind < 17) {
      pass_time(key);
    } else if (kind < 18) {
      remove_expired(1 + prng_.below(3));
    } else {
      shake();
    }
    forget();
    compare(key);
  }

  // After all fields have expired, nothing remains in the engine.
  void end() {
    shaken_.apply_rest();
    EXPECT_EQ(steady_.hash(), shaken_.hash());
    steady_.now_ms += 2 * span_;
    while (remove_expired(8)) {
    }
    forget();
    for (const auto& [key, hash] : hashes_) {
      EXPECT_NE(steady_.read(op(OpCode::encoding_of, key)), "\"listpackex\"");
      run(op(OpCode::remove, key), "1");
    }
    for (int i = 0; i < 10; ++i) {
      static_cast<void>(steady_.machine().collect_garbage(100));
    }
    for (const auto family : {port::Family::data, port::Family::history, port::Family::expiry}) {
      const auto it = steady_world_.engine().iterate({.family = family, .lower = {}, .upper = {}});
      it->seek_first();
      EXPECT_FALSE(it->valid()) << static_cast<int>(family);
    }
  }

 private:
  struct Field {
    std::int64_t value = 0;
    std::int64_t deadline = 0;
  };
  struct Hash {
    std::map<std::string, Field> fields;
    std::int64_t deadline = 0;
  };
  using Words = std::vector<std::string>;
  static constexpr std::uint32_t kHash = codec::flags_for(codec::DataType::hash);

  std::int64_t now() const { return steady_.now_ms; }
  bool is_over(std::int64_t deadline) const { return deadline != 0 && deadline <= now(); }
  std::string any_key() { return std::to_string(prng_.below(3)); }
  std::int64_t any_time() { return now() + prng_.between(-span_ / 8, span_); }
  Words any_names() {
    Words names(1 + prng_.below(prng_.chance(1, 2) ? 2 : names_ / 2));
    std::ranges::generate(names, [&] { return std::to_string(prng_.below(names_)); });
    return names;
  }
  static std::string listed(const Words& names, base::ByteView value = {}) {
    std::string list;
    for (const std::string& name : names) {
      codec::append_item(list, name);
      if (!value.empty()) {
        codec::append_item(list, value);
      }
    }
    return list;
  }
  static Operation with(Operation operation, std::uint32_t flags, std::int64_t deadline = 0) {
    operation.flags = flags;
    operation.expiry_ms = deadline;
    return operation;
  }

  void forget() {
    for (auto& [key, hash] : hashes_) {
      std::erase_if(hash.fields, [&](const auto& each) { return is_over(each.second.deadline); });
    }
    std::erase_if(hashes_, [&](const auto& each) {
      return each.second.fields.empty() || is_over(each.second.deadline);
    });
  }

  std::string apply(const std::string& encoded) {
    shaken_.now_ms = now();
    shaken_.append({}, {encoded});
    if (prng_.chance(2, 3)) {
      shaken_.apply_rest();
    }
    return steady_.apply({}, {encoded}).at(0);
  }
  void run(const Operation& operation, const std::string& expected) {
    EXPECT_EQ(apply(command({operation})), expected) << static_cast<int>(operation.code);
  }

  void put(const std::string& key) {
    auto& fields = hashes_[key].fields;
    const Words names = any_names();
    const auto condition = static_cast<std::uint32_t>(prng_.chance(1, 4) ? prng_.below(3) : 0);
    const bool holds = condition == 0 || std::ranges::all_of(names, [&](const std::string& name) {
                         return fields.contains(name) == (condition == codec::kSetIfPresent);
                       });
    const std::int64_t value = prng_.between(0, 99);
    const bool keeps = prng_.chance(1, 10);
    const std::int64_t deadline = any_time();
    for (const std::string& name : holds ? names : Words()) {
      fields[name] = {.value = value, .deadline = keeps ? fields[name].deadline : deadline};
    }
    run(with(op(OpCode::field_put, key, listed(names, std::to_string(value))),
             condition | (keeps ? codec::kSetKeepTtl : codec::kFieldSetsExpiry), deadline),
        holds ? "1" : "0");
  }

  void expire(const std::string& key) {
    auto& fields = hashes_[key].fields;
    const Words names = any_names();
    const std::int64_t deadline = prng_.chance(1, 8) ? 0 : any_time();
    const std::uint64_t condition = deadline == 0 ? 0 : prng_.below(5);
    std::string answers;
    for (const std::string& name : names) {
      if (!fields.contains(name) || is_over(fields[name].deadline)) {
        answers += ", -2";
        continue;
      }
      std::int64_t& old = fields[name].deadline;
      const std::array holds = {true, old == 0, old != 0, old != 0 && deadline > old,
                                old == 0 || deadline < old};
      if (!holds[condition]) {
        answers += ", 0";
        continue;
      }
      answers += is_over(deadline) ? ", 2" : old == 0 && deadline == 0 ? ", -1" : ", 1";
      old = deadline;
    }
    const std::uint32_t flags =
        codec::kFieldSetsExpiry | codec::kFieldFromNow | (1U << condition) / 2;
    run(with(op(OpCode::field_expire, key, listed(names)), deadline == 0 ? 0 : flags,
             deadline - now()),
        "[" + answers.substr(2) + "]");
  }

  // HINCRBY, HDEL, HSET, HSETNX
  void change_plainly(const std::string& key) {
    auto& fields = hashes_[key].fields;
    const Words names = any_names();
    const std::size_t before = fields.size();
    const std::uint64_t kind = prng_.below(5);
    if (kind == 0) {
      Operation increment = op(OpCode::hash_increment, key);
      increment.key2 = names[0];
      increment.number = 1;
      run(increment, std::to_string(++fields[names[0]].value));
    } else if (kind < 3) {
      std::ranges::for_each(names, [&](const std::string& name) { fields.erase(name); });
      run(with(op(OpCode::element_remove, key, listed(names)), kHash),
          std::to_string(before - fields.size()));
    } else {
      for (const std::string& name : names) {
        fields[name] = kind == 3 ? Field() : fields[name];
      }
      run(with(op(OpCode::element_put, key, listed(names, "0")),
               kHash | (kind == 3 ? 0 : codec::kElementAbsent)),
          std::to_string(fields.size() - before));
    }
  }

  void change_key(const std::string& key) {
    const std::string other = any_key();
    Operation pair = op(prng_.chance(1, 2) ? OpCode::rename : OpCode::copy, key);
    pair.key2 = other;
    if (!hashes_.contains(key)) {
      run(op(OpCode::remove, key), "0");
    } else if (key == other) {
      hashes_[key].deadline = any_time();
      run(with(op(OpCode::expire_at, key), 0, hashes_[key].deadline), "1");
    } else if (pair.code == OpCode::copy) {
      hashes_[other] = hashes_[key];
      run(with(pair, codec::kCopyReplace), "1");
    } else {
      hashes_[other] = hashes_.extract(key).mapped();
      run(pair, "ok");
    }
  }

  // Usually advances to an expiry or just before it. A watcher of the key must see whether a field
  // expired.
  void pass_time(const std::string& key) {
    const auto& fields = hashes_[key].fields;
    const std::size_t before = fields.size();
    const std::string version = steady_.read(op(OpCode::key_version, key));
    const auto aim = fields.find(any_names()[0]);
    steady_.now_ms = aim != fields.end() && aim->second.deadline != 0
                         ? aim->second.deadline - prng_.between(0, 1)
                         : now() + prng_.between(0, span_ / 8);
    run(op(OpCode::touch), "nil");
    forget();
    EXPECT_EQ(steady_.read(op(OpCode::key_version, key)) == version,
              hashes_[key].fields.size() == before);
  }

  bool remove_expired(std::size_t keys) {
    const std::string removal =
        steady_.machine().expired_command(base::WallTime::from_milliseconds(now()), keys);
    apply(removal.empty() ? command({op(OpCode::touch)}) : removal);
    return !removal.empty();
  }

  void shake() {
    shaken_world_.run_jobs();
    static_cast<void>(shaken_.machine().collect_garbage(10));
    if (prng_.chance(1, 2)) {
      shaken_world_.checkpoint();
    } else if (prng_.chance(1, 2)) {
      shaken_.stop();
      shaken_world_.crash();
      shaken_.restart(1 + prng_.below(5));
    }
  }

  // The strings of a reply, unordered.
  static std::multiset<std::string> strings(Replica& replica, const Operation& read) {
    std::string results;
    EXPECT_TRUE(replica.machine().read(command({read}), results).has_value());
    std::multiset<std::string> found;
    codec::ResultReader reader(results);
    for (codec::ResultValue value; reader.take(value);) {
      if (value.kind == codec::ValueKind::bytes) {
        found.emplace(value.bytes);
      }
    }
    return found;
  }

  void compare(const std::string& key) {
    Replica& replica = shaken_.machine().applied() == shaken_.last() ? shaken_ : steady_;
    const Hash hash = hashes_.contains(key) ? hashes_[key] : Hash();
    EXPECT_EQ(replica.read(op(OpCode::count)), std::to_string(hashes_.size()));
    EXPECT_EQ(replica.read(op(OpCode::expiry_of, key)),
              hash.fields.empty() ? "-2" : std::to_string(hash.deadline == 0 ? -1 : hash.deadline));
    EXPECT_EQ(replica.read(with(op(OpCode::element_count, key), kHash)),
              std::to_string(hash.fields.size()));
    std::multiset<std::string> all;
    for (const auto& [name, field] : hash.fields) {
      all.insert(name);
    }
    Operation iter = with(op(OpCode::element_all, key), kHash | codec::kElementNames);
    EXPECT_EQ(strings(replica, iter), all);
    iter.code = OpCode::element_scan;
    iter.number2 = prng_.between(1000, 2000);
    EXPECT_EQ(strings(replica, iter), all);
    iter.code = OpCode::element_random;
    iter.number = 2;  // in a large hash, by scans from random positions
    const auto drawn = strings(replica, iter);
    EXPECT_EQ(drawn.size(), std::min<std::size_t>(all.size(), 2));
    EXPECT_TRUE(std::ranges::includes(all, drawn));

    const Words names = any_names();
    std::string values;
    std::string expiries;
    for (const std::string& name : names) {
      const bool is_there = hash.fields.contains(name);
      const Field field = is_there ? hash.fields.at(name) : Field{.deadline = -2};
      values += is_there ? ", \"" + std::to_string(field.value) + "\"" : ", nil";
      expiries += ", " + std::to_string(field.deadline == 0 ? -1 : field.deadline);
    }
    EXPECT_EQ(replica.read(with(op(OpCode::element_get, key, listed(names)), kHash)),
              "[" + values.substr(2) + "]");
    EXPECT_EQ(replica.read(op(OpCode::field_expiries, key, listed(names))),
              "[" + expiries.substr(2) + "]");
  }

  base::Prng prng_;
  // Hashes that stay packed, become row-encoded later, or do so at once; times in spans of each
  // width.
  std::uint64_t names_ = std::array<std::uint64_t, 3>{4, 70, 200}[prng_.below(3)];
  std::int64_t span_ = std::array{16, 2000, 400'000}[prng_.below(3)];
  World steady_world_;
  World shaken_world_;
  Replica steady_{steady_world_, model::ShardId(3)};
  Replica shaken_{shaken_world_,
                  model::ShardId(3),
                  {},
                  {.write_behind_bytes = prng_.below(100'000), .cache_bytes = prng_.below(20'000)}};
  std::map<std::string, Hash> hashes_;
};

TEST(FieldExpiryModel, RandomOperationsGiveWhatTheModelGives) {
  for (std::uint64_t seed = 1; seed <= 30 && !::testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    FieldTrial dry_run(seed);
    for (int i = 0; i < 150 && !::testing::Test::HasFailure(); ++i) {
      dry_run.step();
    }
    dry_run.end();
  }
}

}  // namespace
}  // namespace ostraka::kv::testing
