// A model test of a keyspace's shards on one engine, against maps: commands, cross-shard scans and
// splits. A second, "shaken" engine has the same shards, but crashes and restarts, applies many
// entries per call, and buffers its writes.
#include "storage/kv/state/shard_model.h"

#include "base/plant_bug.h"
#include "base/prng.h"
#include "codec/cluster/position.h"
#include "storage/kv/key_count.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv::testing {
namespace {

constexpr model::KeyspaceId kCut{0x1'0007};
constexpr std::array<base::ByteView, 10> kKeys = {"",    "a",    "b",    "{a}1", "{a}2",
                                                  "foo", "{b}1", "{b}2", "z",    "\xff\xff"};

struct Piece {
  model::ShardId shard;
  ShardModel model;
  std::unique_ptr<Replica> steady = {};
  std::unique_ptr<Replica> shaken = {};
  std::uint64_t serial = 0;                // the session's last serial
  std::vector<std::string> expected = {};  // results expected from the shaken replica
};

class RandomizedRun {
 public:
  explicit RandomizedRun(std::uint64_t seed) : prng_(seed) {
    partition_ = prng_.chance(1, 2) ? model::Partition::range : model::Partition::slots;
    if (prng_.chance(2, 3)) {
      shaken_world_.hold_jobs();
    }
    std::vector<std::string> cuts = {""};
    for (std::uint64_t i = prng_.below(5); i > 0; --i) {
      cuts.push_back(place());
    }
    std::ranges::sort(cuts);
    cuts.erase(std::ranges::unique(cuts).begin(), cuts.end());
    for (std::size_t i = 0; i < cuts.size(); ++i) {
      pieces_.push_back(open(ShardModel({.keyspace = kCut,
                                         .partition = partition_,
                                         .lower = cuts[i],
                                         .upper = i + 1 < cuts.size() ? cuts[i + 1] : ""})));
      Piece& piece = pieces_.back();
      for (Replica* replica : {piece.steady.get(), piece.shaken.get()}) {
        replica->define(piece.model.bounds());
        replica->register_session(7);
      }
      piece.model.now_ms = piece.steady->now_ms;
    }
  }

  void step() {
    if (prng_.chance(1, 3)) {
      shaken_world_.run_jobs();
    }
    Piece& piece = pieces_[prng_.below(pieces_.size())];
    const std::uint64_t kind = prng_.below(20);
    if (kind == 0) {
      shaken_world_.checkpoint();
    } else if (kind == 1) {
      crash();
    } else if (kind == 2) {
      static_cast<void>(piece.shaken->machine().collect_garbage(1 + prng_.below(10)));
    } else if (kind == 3) {
      expire(piece, 1);
    } else if (kind == 4 && pieces_.size() < 8) {
      split(piece);
    } else {
      entry(piece);
    }
  }

  // Every expired key is found eventually, whatever flushes and splits did to the expiry index.
  void finish() {
    for (Piece& piece : pieces_) {
      apply_rest(piece);
      while (piece.shaken->machine().collect_garbage(1 + prng_.below(5))) {
      }
      piece.model.now_ms += 10;
      feed(piece, {}, {});  // later commands use this log time
      for (int i = 0; i < 100 && piece.model.has_expired_keys(); ++i) {
        expire(piece, 0);
      }
      agree("expired keys", piece.model.has_expired_keys(), false);
    }
  }

  void compare() {
    for (Piece& piece : pieces_) {
      apply_rest(piece);
      agree("state hash", piece.steady->hash(), piece.shaken->hash());
      const Operation operation = draw(piece);
      if (codec::is_read(operation.code)) {
        const std::string expected = piece.model.execute({operation});
        agree("read", piece.steady->read(operation), expected);
        agree("read", piece.shaken->read(operation), expected);
      }
    }
    iter();
  }

  // The first mismatch.
  [[nodiscard]] const std::string& error_message() const { return complaint_; }

 private:
  template <typename T>
  void agree(const char* what, const T& is, const T& expected) {
    if (complaint_.empty() && is != expected) {
      complaint_ = std::string(what) + ": " + ::testing::PrintToString(is) + ", expected " +
                   ::testing::PrintToString(expected);
    }
  }

  Piece open(ShardModel model) {
    const model::ShardId shard(next_shard_++);
    Piece piece{.shard = shard, .model = std::move(model)};
    piece.steady = std::make_unique<Replica>(
        steady_world_, shard, SessionLimits(),
        StateMachineOptions{.learns_bounds = true, .write_behind_bytes = 0});
    piece.shaken = std::make_unique<Replica>(
        shaken_world_, shard, SessionLimits(),
        StateMachineOptions{
            .learns_bounds = true,
            .write_behind_bytes = prng_.chance(1, 2) ? prng_.below(2000) : std::size_t{1} << 20,
            .cache_bytes = prng_.chance(1, 2) ? prng_.below(8000) : std::size_t{1} << 20});
    return piece;
  }

  // A position, of a key or between keys.
  std::string place() {
    std::string place;
    codec::append_position(place, partition_, kKeys[prng_.below(kKeys.size())]);
    if (partition_ == model::Partition::slots && prng_.chance(1, 2)) {
      place.resize(codec::kSlotBytes);
    }
    return place;
  }
  // Usually a key that the shard holds.
  base::ByteView key(const Piece& piece) {
    base::ByteView key = kKeys[prng_.below(kKeys.size())];
    for (int i = 0; i < 8 && !piece.model.has(key); ++i) {
      key = kKeys[prng_.below(kKeys.size())];
    }
    return key;
  }
  // Keeps the text alive while operations refer to it.
  base::ByteView kept(std::string text) { return *texts_.insert(std::move(text)).first; }

  Operation draw(const Piece& piece) {
    constexpr std::array kCodes = {OpCode::get,    OpCode::get,          OpCode::set,
                                   OpCode::set,    OpCode::set,          OpCode::append,
                                   OpCode::remove, OpCode::rename,       OpCode::set_if_absent_all,
                                   OpCode::scan,   OpCode::scan_reverse, OpCode::count};
    Operation operation{.code = kCodes[prng_.below(kCodes.size())], .keyspace = kCut};
    if (prng_.chance(1, 20)) {
      operation.code = OpCode::flush_keyspace;
      return operation;
    }
    operation.key = key(piece);
    switch (operation.code) {
      case OpCode::set:
        operation.expiry_ms = prng_.chance(1, 2) ? piece.model.now_ms + prng_.between(0, 4) : 0;
        [[fallthrough]];
      case OpCode::append:
        operation.value = prng_.chance(1, 2) ? "1" : "text";
        break;
      case OpCode::rename:
        operation.key2 = key(piece);
        break;
      case OpCode::scan:
      case OpCode::scan_reverse:
      case OpCode::count: {
        operation.number = prng_.between(1, 6);
        const model::ShardBounds& bounds = piece.model.bounds();
        operation.key = kept(prng_.chance(1, 2) ? bounds.lower : place());
        operation.key2 = kept(prng_.chance(1, 2) ? bounds.upper : place());
        break;
      }
      default:
        break;
    }
    return operation;
  }

  void entry(Piece& piece) {
    std::vector<std::string> commands;
    std::vector<std::string> expected;
    piece.model.now_ms += prng_.between(0, 2);
    for (std::uint64_t left = 1 + prng_.below(3); left > 0; --left) {
      std::vector<Operation> operations;
      codec::CommandBuilder builder;
      for (std::uint64_t i = 1 + prng_.below(4); i > 0; --i) {
        operations.push_back(draw(piece));
        builder.add(operations.back());
      }
      commands.push_back(builder.take());
      expected.push_back(piece.model.execute(operations));
    }
    feed(piece, commands, expected);
  }

  void expire(Piece& piece, std::int64_t ms) {
    apply_rest(piece);
    piece.model.now_ms += ms;
    const auto now = base::WallTime::from_milliseconds(piece.model.now_ms);
    const std::string command = piece.shaken->machine().expired_command(now, 1 + prng_.below(3));
    if (command.empty()) {
      piece.model.now_ms -= ms;
      return;
    }
    codec::CommandReader reader(command);
    std::vector<Operation> operations;
    for (Operation operation; reader.next(operation).value();) {
      operations.push_back(operation);
    }
    feed(piece, {command}, {piece.model.execute(operations)});
  }

  void split(Piece& piece) {
    const model::ShardId child(next_shard_);
    const std::string at = place();
    std::optional<ShardModel> upper = piece.model.split(at);
    const auto told = upper.has_value() ? std::vector{child} : std::vector<model::ShardId>();
    apply_rest(piece);
    for (Replica* replica : {piece.steady.get(), piece.shaken.get()}) {
      replica->now_ms = piece.model.now_ms;
      replica->told.splits.clear();
      replica->split(child, at);
      agree("splits", replica->told.splits, told);
    }
    // Flush the parent before the engine has the child. The child must keep its keys.
    if (prng_.chance(1, 2)) {
      const Operation flush{.code = OpCode::flush_keyspace, .keyspace = kCut};
      feed(piece, {command({flush})}, {piece.model.execute({flush})});
      apply_rest(piece);
    }
    if (!upper.has_value()) {
      return;
    }
    EXPECT_TRUE(piece.steady->machine().write_out().has_value());
    EXPECT_TRUE(piece.shaken->machine().write_out().has_value());
    Piece opened = open(*std::move(upper));
    for (Replica* replica : {opened.steady.get(), opened.shaken.get()}) {
      agree("bounds", replica->machine().bounds(), std::optional(opened.model.bounds()));
      replica->now_ms = opened.model.now_ms;
      replica->register_session(7);
    }
    pieces_.insert(pieces_.begin() + (&piece - pieces_.data()) + 1, std::move(opened));
  }

  void feed(Piece& piece, const std::vector<std::string>& commands,
            const std::vector<std::string>& expected) {
    codec::EntryHeader header;
    header.session = model::SessionId(7);
    header.first_serial = model::Serial(piece.serial + 1);
    piece.serial += commands.size();
    piece.steady->now_ms = piece.shaken->now_ms = piece.model.now_ms;
    agree("results", piece.steady->apply(header, commands), expected);
    piece.shaken->append(header, commands);
    piece.expected.insert(piece.expected.end(), expected.begin(), expected.end());
    if (prng_.chance(1, 2)) {
      apply_rest(piece);
    }
  }

  // Several entries in one call.
  void apply_rest(Piece& piece) {
    piece.shaken->told.results.clear();
    piece.shaken->apply_rest();
    agree("results of many entries", piece.shaken->told.results, piece.expected);
    piece.expected.clear();
  }

  void crash() {
    std::vector<Piece*> by_age;
    for (Piece& piece : pieces_) {
      piece.shaken->stop();
      by_age.push_back(&piece);
    }
    // A child is recreated by its parent's log, so parents restart first.
    std::ranges::sort(by_age, {}, [](const Piece* piece) { return piece->shard; });
    shaken_world_.crash();
    for (Piece* one : by_age) {
      Piece& piece = *one;
      std::vector<std::string>& told = piece.shaken->told.results;
      told.clear();
      piece.shaken->restart(1 + prng_.below(5));
      // Skip the results that were reported before the crash.
      told.erase(told.begin(), told.end() - static_cast<std::ptrdiff_t>(piece.expected.size()));
      agree("results of a restart", told, piece.expected);
      piece.expected.clear();
      EXPECT_TRUE(piece.shaken->machine().write_out().has_value());
    }
  }

  // Scans across shards by following continuations, as a client does.
  void iter() {
    const std::string from = prng_.chance(1, 2) ? "" : place();
    const std::string to = prng_.chance(1, 2) ? "" : place();
    std::vector<std::string> expected;
    for (const Piece& piece : pieces_) {
      std::ranges::copy(piece.model.keys(from, to), std::back_inserter(expected));
    }
    const Page up = iter(OpCode::scan, from, to);
    agree("scan", up.keys, expected);
    agree("count", iter(OpCode::count, from, to).count, static_cast<std::int64_t>(expected.size()));
    std::ranges::reverse(expected);
    agree("scan downwards", iter(OpCode::scan_reverse, from, to).keys, expected);
    for (Piece& piece : pieces_) {
      KeyCount count;
      std::string next;
      EXPECT_TRUE(piece.shaken->machine().count_keys(kCut, next, 1000, count).has_value());
      const std::vector<std::string> keys = piece.model.keys("", "");
      agree("count of the shard", count.keys, std::uint64_t{keys.size()});
      Operation random{.code = OpCode::random_key, .keyspace = kCut};
      random.number = static_cast<std::int64_t>(prng_.below(1000));
      const Page drawn = read(piece, random);
      agree("random key", drawn.keys.empty(), keys.empty());
      for (const std::string& key : drawn.keys) {
        agree("random key", std::ranges::count(keys, key), std::ptrdiff_t{1});
      }
    }
  }

  Page iter(OpCode code, const std::string& from, const std::string& to) {
    const bool down = code == OpCode::scan_reverse;
    Page all;
    std::string at = down ? to : from;
    for (int steps = 0; steps < 1000; ++steps) {
      const auto piece = std::ranges::find_if(pieces_, [&](const Piece& one) {
        const model::ShardBounds& bounds = one.model.bounds();
        return !down ? bounds.holds(at)
                     : (at.empty()
                            ? bounds.upper.empty()
                            : at > bounds.lower && (bounds.upper.empty() || at <= bounds.upper));
      });
      Operation operation{.code = code, .keyspace = kCut, .number = prng_.between(1, 6)};
      operation.key = down ? from : at;
      operation.key2 = down ? at : to;
      const Page page = read(*piece, operation);
      std::ranges::copy(page.keys, std::back_inserter(all.keys));
      all.count += page.count;
      if (page.next.empty()) {
        return all;
      }
      at = page.next;
    }
    agree("end of a walk", false, true);
    return all;
  }

  static Page read(Piece& piece, const Operation& operation) {
    std::string results;
    EXPECT_TRUE(piece.shaken->machine().read(command({operation}), results).has_value());
    return page_of(results);
  }

  base::Prng prng_;
  model::Partition partition_{};
  World steady_world_;
  World shaken_world_;
  std::vector<Piece> pieces_;
  std::uint64_t next_shard_ = 2;
  std::set<std::string> texts_;
  std::string complaint_;
};

// The first difference, or nothing.
std::string difference(std::uint64_t seeds) {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    RandomizedRun randomized(seed);
    for (int i = 0; i < 150 && randomized.error_message().empty(); ++i) {
      randomized.step();
      if (i % 25 == 24) {
        randomized.compare();
      }
    }
    randomized.finish();
    if (!randomized.error_message().empty()) {
      return "seed " + std::to_string(seed) + ": " + randomized.error_message();
    }
  }
  return {};
}

TEST(ShardModel, ShardsSayWhatTheirMapsSayAndTogetherAreTheKeyspace) {
  EXPECT_EQ(difference(25), "");
}

TEST(ShardModel, PlantedBugsAreFound) {
  for (const base::PlantedBug bug :
       {base::PlantedBug::kv_flush_seen_late, base::PlantedBug::kv_judges_first_only,
        base::PlantedBug::kv_walk_ends_with_shard}) {
    const base::PlantBug planted(bug);
    EXPECT_NE(difference(25), "") << base::name_of(bug);
  }
}

}  // namespace
}  // namespace ostraka::kv::testing
