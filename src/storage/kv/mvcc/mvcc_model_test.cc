// A model test of MVCC: a read as of a retained timestamp returns what a read at that time
// returned. Covers writes of all types, expiry, flushes, swaps, garbage collection, crashes,
// splits, merges and the rows exported for backups.
#include "base/hash.h"
#include "base/prng.h"
#include "codec/types/collection.h"
#include "codec/types/score.h"
#include "storage/kv/dump.h"
#include "storage/kv/mvcc/mvcc_world_test.h"
#include "storage/kv/state/shard_model.h"

#include <gtest/gtest.h>

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv::testing::mvcc {
namespace {

using codec::DataType;
using namespace std::string_literals;

// With a shared hash tag, a row-encoded collection is renamed in place.
const std::array kMvccKeys = {""s, "a"s, "a\0"s, "a\0b"s, "p"s, "{t}1"s, "{t}2"s};

class MvccHistory {
 public:
  MvccHistory(std::uint64_t seed, bool in_pieces)
      : prng_(seed),
        spaces_(in_pieces ? std::vector{kInPieces} : std::vector{kSpace, model::KeyspaceId(2)}) {
    if (in_pieces) {
      first_->define(all_keys());
    }
    set_retention(*first_, kKeptMs);
  }

  void step() {
    now_ms_ += prng_.between(1, 400);
    each_shard([this](Replica& shard) { shard.now_ms = now_ms_; });
    for (std::int64_t writes = prng_.between(1, 3); writes > 0; --writes) {
      write();
    }
    disturb();
    each_shard([](Replica& shard) { shard.advance_time(0); });
    pictures_[now_ms_] = picture(std::nullopt);
  }

  void check(int times) {
    each_shard([this](Replica& shard) { close(shard, codec::last_timestamp_of(now_ms_)); });
    for (int i = 0; i < times; ++i) {
      const auto& [ms, then] = *some_picture();
      ASSERT_EQ(picture(codec::last_timestamp_of(ms)), then) << "as of " << ms << " at " << now_ms_;
    }
  }

  // Exports the rows once. A dump of them as of any timestamp must equal a dump of the engine.
  void check_rows() {
    const codec::Timestamp timestamp = codec::last_timestamp_of(now_ms_);
    const codec::Timestamp after = codec::last_timestamp_of(now_ms_ - kKeptMs + 1);
    each_shard([timestamp](Replica& shard) { close(shard, timestamp); });
    write_at(now_ms_ + 1, 30);  // must not be among them
    World copy;
    copy_rows(timestamp, after, copy.engine());
    for (int i = 0; i < 6; ++i) {
      const codec::Timestamp at = codec::last_timestamp_of(some_picture()->first);
      const std::string original = dump_of(world_.engine(), at);
      ASSERT_EQ(dump_of(copy.engine(), at), original) << at;
      dumped_bytes += original.size();
    }
  }

  void forget_all() {
    each_shard([](Replica& shard) { set_retention(shard, 0); });
    for (const model::KeyspaceId space : spaces_) {
      for (const std::string& key : kMvccKeys) {
        owner(key).run({.code = OpCode::set, .keyspace = space, .key = key});
      }
    }
    each_shard([](Replica& shard) { collect_all(shard); });
    EXPECT_EQ(rows_in_history(world_), 0U);
  }

  std::size_t dumped_bytes = 0;

 private:
  static constexpr std::int64_t kKeptMs = 12'000;

  [[nodiscard]] bool in_pieces() const { return spaces_.front() == kInPieces; }
  template <typename Visit>
  void each_shard(Visit visit) {
    visit(*first_);
    if (second_ != nullptr) {
      visit(*second_);
    }
  }
  Replica& owner(base::ByteView key) {
    return second_ != nullptr && second_->machine().bounds()->holds(key) ? *second_ : *first_;
  }
  std::map<std::int64_t, std::string>::const_iterator some_picture() {
    const auto first = pictures_.lower_bound(now_ms_ - kKeptMs + 2);
    return std::next(first, prng_.between(0, std::distance(first, pictures_.end()) - 1));
  }
  const std::string& some_key() { return kMvccKeys.at(prng_.below(kMvccKeys.size())); }

  void write_at(std::int64_t ms, int count) {
    each_shard([ms](Replica& shard) { shard.now_ms = ms; });
    for (int i = 0; i < count; ++i) {
      write();
    }
  }

  // Sometimes generates enough items for a row-encoded collection.
  std::string items(bool in_pairs, bool scored = false) {
    std::string list;
    for (std::int64_t n = prng_.below(4) == 0 ? 140 : 3; n > 0; --n) {
      const std::string name = std::to_string(prng_.below(200));
      if (in_pairs) {
        codec::append_item(
            list, scored ? codec::encode_score(static_cast<double>(prng_.below(50))) : name);
      }
      codec::append_item(list, in_pairs && !scored ? std::to_string(prng_.below(9)) : name);
    }
    return list;
  }

  void write() {
    const std::string& key = some_key();
    Operation op{.keyspace = spaces_.at(prng_.below(spaces_.size())), .key = key};
    std::string value = std::to_string(prng_.below(100));
    const auto set = [&op](OpCode code, DataType type = DataType::string) {
      op.code = code;
      op.flags = static_cast<std::uint32_t>(type);
    };
    // Each key has its usual type, or most writes would be refused.
    switch (const std::uint64_t kind = prng_.below(12);
            kind < 6 ? 6 + (key.size() % 3) : kind - 6) {
      case 0:
        set(prng_.below(3) == 0 ? OpCode::set : OpCode::remove_expired);
        break;
      case 1:
        set(prng_.below(3) == 0 ? OpCode::remove : OpCode::increment);
        op.number = 1;
        break;
      case 2:
        set(OpCode::expire_in);
        op.expiry_ms = prng_.between(1, 9000);
        break;
      case 3:
        set(prng_.below(2) == 0 ? OpCode::rename : OpCode::copy);
        op.key2 = some_key();
        break;
      case 4:
        set(OpCode::list_pop, DataType::list);
        op.number = prng_.between(1, 30);
        break;
      case 5:
        set(OpCode::element_remove, DataType::hash);
        value = items(false);
        break;
      case 6:
        set(OpCode::list_push, DataType::list);
        value = items(false);
        break;
      case 7:
        set(OpCode::element_put, DataType::hash);
        value = items(true);
        break;
      default:
        set(OpCode::sorted_put, DataType::sorted_set);
        value = items(true, true);
    }
    op.value = value;
    owner(key).run(op);
  }

  void disturb() {
    const std::uint64_t kind = prng_.below(40);
    if (kind == 0 && in_pieces()) {
      each_shard([this](Replica& shard) { flush_piece(shard, now_ms_ * codec::kTimestampsPerMs); });
    } else if (kind == 0) {
      first_->run({.code = OpCode::flush_keyspace, .keyspace = kSpace});
    } else if (kind < 4 && !in_pieces()) {
      first_->run(
          {.code = OpCode::swap_keyspaces, .keyspace = kSpace, .keyspace2 = spaces_.back()});
    } else if (kind < 4 && second_ == nullptr) {
      split_off(world_, *first_, second_, ++second_id_, kind == 1 ? "a\0"s : "q"s);
    } else if (kind < 4) {
      merge_into(*first_, 2, *second_, second_id_);
      second_.reset();
      checkpoint();  // the other shard's log is gone
    } else if (kind == 4) {
      checkpoint();
    } else if (kind == 5 && second_ == nullptr) {
      const std::uint64_t hash = first_->hash();
      first_->stop();
      world_.crash();
      first_->restart(7);
      ASSERT_EQ(first_->hash(), hash);
    } else if (kind < 9) {
      each_shard([](Replica& shard) { collect_all(shard); });
    }
  }

  void checkpoint() {
    each_shard([](Replica& shard) { ASSERT_TRUE(shard.machine().write_out().has_value()); });
    world_.checkpoint();
  }

  static std::string read(Replica& shard, std::optional<codec::Timestamp> at, const Operation& op) {
    return at.has_value() ? read_as_of(shard, *at, op) : results_of(shard, {op});
  }

  std::string keys_in(model::KeyspaceId space, std::optional<codec::Timestamp> at, OpCode code) {
    std::string text;
    Page page;
    do {
      const bool forward = code == OpCode::scan;
      // A reverse scan resumes below that key.
      const bool is_in_first =
          second_ == nullptr ||
          (forward ? page.next < bound() : !page.next.empty() && page.next <= bound());
      Replica& shard = is_in_first ? *first_ : *second_;
      Operation iter{.code = code, .keyspace = space, .number = 2};
      (forward ? iter.key : iter.key2) = page.next;
      page = page_of(read(shard, at, iter));
      for (const std::string& key : page.keys) {
        text += key + ",";
      }
    } while (!page.next.empty());
    return text;
  }
  [[nodiscard]] std::string bound() {
    return first_->machine().bounds().value_or(all_keys()).upper;
  }

  std::string picture(std::optional<codec::Timestamp> at) {
    std::string text;
    for (const model::KeyspaceId space : spaces_) {
      text += keys_in(space, at, OpCode::scan) + keys_in(space, at, OpCode::scan_reverse);
      for (const std::string& key : kMvccKeys) {
        const Operation whole{.code = OpCode::value_of, .keyspace = space, .key = key};
        Operation last = whole;  // is found from the other end
        last.code = OpCode::list_range;
        last.flags = static_cast<std::uint32_t>(DataType::list);
        last.number = -3;
        last.number2 = -1;
        text += "\n" + std::to_string(base::hash64(read(owner(key), at, whole))) +
                text_of(read(owner(key), at, last));
      }
    }
    return text;
  }

  void copy_rows(codec::Timestamp timestamp, codec::Timestamp after, port::Engine& to) {
    std::string position;
    std::string cursor;
    std::pair<codec::RowKind, std::string> last;
    const auto batch = to.new_batch();
    do {
      const std::string results = results_of(owner(position), {{.code = OpCode::mvcc_rows,
                                                                .keyspace = spaces_.front(),
                                                                .number = timestamp,
                                                                .number2 = after,
                                                                .key = position,
                                                                .key2 = cursor}});
      const std::optional<codec::MvccRows> rows = codec::read_mvcc_rows(results);
      ASSERT_TRUE(rows.has_value()) << text_of(results);
      for (base::Reader in(rows->rows); in.remaining() > 0;) {
        const base::ByteView key = in.bytes();
        ASSERT_LT(last, std::pair(rows->kind, std::string(key)));
        last = {rows->kind, std::string(key)};
        batch->put(
            rows->kind == codec::RowKind::record ? port::Family::data : port::Family::history, key,
            in.bytes());
      }
      position = rows->position;
      cursor = rows->cursor;
    } while (!cursor.empty());
    ASSERT_TRUE(to.write(*batch).has_value());
  }

  std::string dump_of(port::Engine& engine, codec::Timestamp at) {
    each_shard([](Replica& shard) { ASSERT_TRUE(shard.machine().write_out().has_value()); });
    if (!in_pieces()) {  // of_rows() learns the keyspace table only from old versions
      first_->run({.code = OpCode::flush_keyspace, .keyspace = model::KeyspaceId(9)});
      EXPECT_TRUE(first_->machine().write_out().has_value());
    }
    std::string bytes;
    rdb::FileWriter file([&bytes](base::ByteView more) {
      bytes.append(more);
      return base::Status();
    });
    const auto dump =
        Dump::of_rows(engine, in_pieces() ? std::optional(all_keys()) : std::nullopt, at).value();
    for (const model::KeyspaceId space : spaces_) {
      while (dump->write_more(space, space.value(), file).value()) {
      }
    }
    return bytes;
  }

  base::Prng prng_;
  const std::vector<model::KeyspaceId> spaces_;
  World world_;
  std::unique_ptr<Replica> first_ = open_shard(world_, in_pieces() ? 2 : 1);
  std::unique_ptr<Replica> second_;
  std::uint64_t second_id_ = 2;
  std::int64_t now_ms_ = first_->now_ms;
  std::map<std::int64_t, std::string> pictures_;  // by log time
};

TEST(MvccModel, WhatWasReadIsReadAsOfThen) {
  std::size_t dumped_bytes = 0;
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    MvccHistory history(seed, seed % 2 == 0);
    for (int step = 1; step <= 160; ++step) {
      ASSERT_NO_FATAL_FAILURE(history.step());
      ASSERT_NO_FATAL_FAILURE(history.check(step % 4 == 0 ? 3 : 0));
    }
    ASSERT_NO_FATAL_FAILURE(history.check_rows());
    history.forget_all();
    dumped_bytes += history.dumped_bytes;
  }
  EXPECT_GT(dumped_bytes, 20'000U);
}

}  // namespace
}  // namespace ostraka::kv::testing::mvcc
