// A fake in-memory cluster, and a fixture that backs it up and checks the restore points.
#pragma once

#include "base/prng.h"
#include "codec/command/result_value.h"
#include "codec/leaderless/backup_rows.h"
#include "platform/sim_ports/sim_disk.h"
#include "storage/backup/create.h"
#include "storage/backup/directory.h"
#include "storage/backup/part_engine.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <set>
#include <utility>

namespace ostraka::backup::points_test {

using codec::RowKind;

using Rows = std::map<std::string, std::string>;
using RowsOfPart = std::array<Rows, kRowKinds>;
inline constexpr model::KeyspaceId kOrders = model::kPartitionedFirst;
inline constexpr codec::Timestamp kFirstTimestamp = 1'772'375'400'000'000;

inline model::KeyspaceRecord keyspace_named(std::string name, model::KeyspaceId id,
                                            std::uint32_t database) {
  return {.id = id, .name = std::move(name), .database = database, .spread = {}};
}

class MapCluster final : public Source, public ProgressListener {
 public:
  struct State {
    std::vector<model::KeyspaceRecord> keyspaces = {keyspace_named("orders", kOrders, 17)};
    std::map<model::KeyspaceId, RowsOfPart> rows = {{kMetaShardPart, {}}, {kOrders, {}}};
  };

  base::Result<std::string> identity() override { return name; }
  base::Result<std::uint64_t> meta_shard_history_ms() override { return history_ms; }
  base::Result<std::vector<model::KeyspaceRecord>> keyspaces(codec::Timestamp at) override {
    return (at == 0 ? now : kept.at(at)).keyspaces;
  }
  base::Result<std::vector<codec::SnapshotTimestamp>> choose_timestamps(
      std::span<const RetentionHold> holds) override {
    if (before_fix) {
      std::exchange(before_fix, nullptr)();
    }
    timestamp += 60'000'000;
    kept[timestamp] = now;
    return std::vector(holds.size(),
                       codec::SnapshotTimestamp{.timestamp = timestamp, .since = since});
  }
  base::Result<std::vector<codec::SnapshotTimestamp>> renew(
      codec::Timestamp /*moment*/, std::span<const RetentionHold> holds) override {
    ++renewals;
    EXPECT_FALSE(holds.empty());
    for (const RetentionHold& hold : holds) {
      held.insert(hold.keyspace);
    }
    return std::vector(holds.size(), codec::SnapshotTimestamp{.since = since});
  }
  void release_holds(codec::Timestamp of, std::span<const RetentionHold> /*holds*/) override {
    given_back = of;
  }
  base::Status retain_for_next(std::span<const RetentionHold> holds) override {
    for (const RetentionHold& hold : holds) {
      retained[hold.keyspace] = hold.from;
    }
    return {};
  }
  // The cursor is the kind and the next key.
  base::Result<std::string> rows(const Part& part, codec::Timestamp at, const Checkpoint& place,
                                 const std::string& /*selection*/) override {
    if (++answers == breaks_at) {
      return base::fail(break_code, "broken");
    }
    const std::string from = place.cursor.empty() ? std::string(1, '\0') : place.cursor;
    const auto kind = static_cast<std::size_t>(static_cast<unsigned char>(from.front()));
    const Rows& all = kept.at(at).rows.at(part.keyspace.id).at(kind);
    std::string told;
    auto row = all.lower_bound(from.substr(1));
    for (int i = 0; i < 40 && row != all.end(); ++i, ++row) {
      base::Writer(told).bytes(row->first);
      base::Writer(told).bytes(row->second);
    }
    const std::string cursor = row != all.end()       ? from.front() + row->first
                               : kind + 1 < kRowKinds ? std::string(1, static_cast<char>(kind + 1))
                                                      : "";
    std::string answer;
    codec::ResultWriter out(answer);
    codec::write_mvcc_rows({.kind = static_cast<RowKind>(kind), .rows = told, .cursor = cursor},
                           out);
    return answer;
  }
  // Like a cluster before version 5. read_plan_test.cc tests streams with real shards.
  base::Result<std::string> changed_keys(const codec::ChangedKeysStep& /*step*/) override {
    return base::fail(base::ErrorCode::unsupported, "too old");
  }
  base::Result<std::string> gather(const Part& part, const Checkpoint& place) override {
    OSTRAKA_ASSIGN(const std::string told, rows(part, timestamp, place, {}));
    std::string answer;
    codec::ResultWriter out(answer);
    codec::write_merged_key_rows(
        {.absent = absent, .rows = codec::read_mvcc_rows(told).value_or(codec::MvccRows())}, out);
    return answer;
  }

  std::int64_t now_ms() override { return clock_ms; }
  void report(const std::string& line) override { lines.push_back(line); }
  void report_method(const std::string& /*line*/) override {}
  void on_rows(const Manifest& /*point*/, std::size_t /*bytes*/) override { clock_ms += pace_ms; }
  void pause() override {}

  Rows& of(model::KeyspaceId keyspace, RowKind kind = RowKind::record) {
    return now.rows[keyspace].at(static_cast<std::size_t>(kind));
  }

  std::string name = "one";
  State now;
  std::map<codec::Timestamp, State> kept;
  codec::Timestamp timestamp = kFirstTimestamp;
  codec::Timestamp since = kFirstTimestamp;
  std::uint64_t history_ms = 0;
  std::function<void()> before_fix;
  int answers = 0;
  int breaks_at = 0;
  base::ErrorCode break_code = base::ErrorCode::connection_refused;
  int renewals = 0;
  std::set<model::KeyspaceId> held;
  std::map<model::KeyspaceId, codec::Timestamp> retained;  // for the next point
  std::vector<std::string> absent;
  codec::Timestamp given_back = 0;
  std::int64_t clock_ms = 0;
  std::int64_t pace_ms = 0;
  std::vector<std::string> lines;
};

class Points : public ::testing::Test {
 protected:
  base::Result<Manifest> make() { return create(*files_, cluster_, cluster_, options_); }
  Folder folder() { return read_folder(*files_).value(); }
  std::vector<std::string> troubles(std::uint32_t point) {
    std::vector<std::string> lines;
    for (const auto& error :
         verify_files(*files_, folder().points.at(point), [](std::uint64_t) {})) {
      lines.push_back(error.context);
    }
    return lines;
  }

  std::string some_key(std::size_t kind) {
    return fmt::format("{}{:03}", kind == 0 ? 'd' : static_cast<char>('a' + kind),
                       prng_.next() % 600);
  }
  // Changes `count` rows of each inherited kind, and replaces all old versions.
  void change(int count, std::size_t value_bytes = 20) {
    for (auto& [keyspace, kinds] : cluster_.now.rows) {
      for (std::size_t kind = 0; kind < kRowKinds; ++kind) {
        const bool is_kept = is_inherited(static_cast<RowKind>(kind));
        if (!is_kept) {
          kinds[kind].clear();
        }
        for (int i = 0; i < (is_kept ? count : 3); ++i) {
          kinds[kind].erase(some_key(kind));
          kinds[kind][some_key(kind)] = std::string(prng_.next() % value_bytes, 'v');
        }
      }
    }
  }

  void expect_family(port::Engine& engine, port::Family family, const Rows& expected) {
    using Listed = std::vector<std::pair<std::string, std::string>>;
    Listed forwards;
    const auto all = engine.iterate({.family = family, .lower = {}, .upper = {}});
    for (all->seek_first(); all->valid(); all->next()) {
      forwards.emplace_back(all->key(), all->value());
    }
    EXPECT_TRUE(all->status().has_value());
    ASSERT_TRUE(forwards == Listed(expected.begin(), expected.end()));
    const std::size_t kind = family == port::Family::data ? 0 : 1;
    const auto [lower, upper] = std::pair<std::string, std::string>(
        std::minmax<std::string>({some_key(kind), some_key(kind)}));
    Listed backwards;
    const auto some = engine.iterate({.family = family, .lower = lower, .upper = upper});
    for (some->seek_last(); some->valid(); some->prev()) {
      backwards.emplace(backwards.begin(), some->key(), some->value());
    }
    EXPECT_TRUE(backwards == Listed(expected.lower_bound(lower), expected.lower_bound(upper)));
    for (int i = 0; i < 10; ++i) {
      const std::string key = some_key(kind);
      std::string value;
      ASSERT_EQ(engine.get(family, key, value), expected.contains(key)) << key;
      EXPECT_TRUE(!expected.contains(key) || value == expected.at(key)) << key;
      some->seek(key);
      const auto next = expected.lower_bound(std::max(key, lower));
      ASSERT_EQ(some->valid(), next != expected.end() && next->first < upper) << key;
      EXPECT_TRUE(!some->valid() || some->key() == next->first) << key;
    }
  }

  void expect_point(std::uint32_t number) {
    const auto chain = folder().chain(number);
    ASSERT_TRUE(chain.has_value()) << chain.error().context;
    EXPECT_THAT(troubles(number), ::testing::IsEmpty());
    for (const auto& [keyspace, kinds] : cluster_.kept.at(chain->front().timestamp).rows) {
      const auto engine = open_part(*files_, *chain, keyspace);
      Rows history;
      for (std::size_t kind = 1; kind < kRowKinds; ++kind) {
        history.insert(kinds[kind].begin(), kinds[kind].end());
      }
      expect_family(*engine, port::Family::data, kinds[0]);
      expect_family(*engine, port::Family::history, history);
    }
  }

  sim_ports::SimDisk disk_;
  std::unique_ptr<port::FileSystem> files_ = disk_.open_process();
  base::Prng prng_{7};
  MapCluster cluster_;
  CreateOptions options_{.file_bytes = 1500};
};

}  // namespace ostraka::backup::points_test
