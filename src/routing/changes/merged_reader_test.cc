// Tests the reader of several keyspaces against a model of their shards.
#include "routing/changes/merged_reader.h"

#include "base/testing/seeds_test.h"
#include "platform/sim_ports/sim_executor.h"
#include "routing/changes/testing/fake_shards_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::changes {
namespace {

constexpr std::array kPairIds{model::KeyspaceId(0x1'0000), model::KeyspaceId(0x1'0001)};

class KeyspacePair final : public Shards {
 public:
  explicit KeyspacePair(std::uint64_t seed) : executor(scheduler, clock, seed) {
    for (const model::KeyspaceId id : kPairIds) {
      keyspaces_.push_back(std::make_unique<testing::FakeShards>(executor, seed + id.value()));
      keyspaces_.back()->record.id = id;
    }
  }

  testing::FakeShards& at(model::KeyspaceId id) {
    return *keyspaces_.at(id == kPairIds[0] ? 0 : 1);
  }
  void run(std::int64_t ms) {
    scheduler.run_until(scheduler.now() + base::Duration::milliseconds(ms));
  }
  KeyspaceStarts from_now() {
    const codec::Timestamp start = at(kPairIds[0]).complete_after;
    return {{kPairIds[0], start}, {kPairIds[1], start}};
  }
  std::vector<MergedRowId> all_rows() {
    std::vector<MergedRowId> rows;
    for (const model::KeyspaceId id : kPairIds) {
      for (const auto& [row, writes] : at(id).rows) {
        rows.push_back({.keyspace = id, .row = row});
      }
    }
    std::ranges::sort(rows);
    return rows;
  }
  // Takes at most `count` rows within `ms`.
  base::Status take(MergedReader& reader, std::vector<MergedRowId>& rows, std::size_t count,
                    int ms) {
    for (; ms > 0 && count > 0; --ms, run(1)) {
      for (; count > 0; --count) {
        OSTRAKA_ASSIGN(const std::optional<MergedRow> row, reader.next());
        if (!row.has_value()) {
          break;
        }
        rows.push_back(row->id);
      }
    }
    return {};
  }

  base::Result<Keyspace> named(std::string_view name) override {
    return at(kPairIds[0]).named(name);
  }
  base::Result<Keyspace> keyspace(model::KeyspaceId id) override { return at(id).keyspace(id); }
  std::vector<std::string> lower_bounds(model::KeyspaceId id) override {
    return at(id).lower_bounds(id);
  }
  model::ShardId shard_at(model::KeyspaceId id, base::ByteView position) override {
    return at(id).shard_at(id, position);
  }
  base::WallTime log_time() override { return executor.wall_now(); }
  void ask(codec::CommandBuilder request, OnResults done) override {
    const model::KeyspaceId id = codec::first_keyspace(codec::CommandBuilder(request).take());
    at(id).ask(std::move(request), std::move(done));
  }

  sim_ports::SimScheduler scheduler;
  sim_ports::SimClock clock;
  sim_ports::SimExecutor executor;

 private:
  std::vector<std::unique_ptr<testing::FakeShards>> keyspaces_;
};

TEST(MergedReaderTest, APendingTransactionInOneKeyspaceHoldsBackTheOther) {
  KeyspacePair pair(1);
  MergedReader reader(pair.executor, pair, pair.from_now(), MergedRowId::end_of(0));
  const codec::Timestamp prepared = pair.at(kPairIds[1]).prepare("k");
  pair.at(kPairIds[0]).write({{"k", "half"}});
  std::vector<MergedRowId> rows;
  ASSERT_TRUE(pair.take(reader, rows, 2, 500).has_value());
  EXPECT_TRUE(rows.empty());
  EXPECT_TRUE(reader.holdup().has_value());
  EXPECT_EQ(reader.complete_as_of(), std::nullopt) << "the first write was before every round";
  pair.at(kPairIds[1]).resolve({"k", "other half"}, prepared);
  ASSERT_TRUE(pair.take(reader, rows, 2, 500).has_value());
  EXPECT_EQ(rows, pair.all_rows());
}

TEST(MergedReaderTest, ClosesAQuietKeyspaceOnlyForAChangeOrOnRequest) {
  KeyspacePair pair(1);
  MergedReader reader(pair.executor, pair, pair.from_now(), MergedRowId::end_of(0));
  std::vector<MergedRowId> rows;
  ASSERT_TRUE(pair.take(reader, rows, 1, 2'000).has_value());
  EXPECT_EQ(pair.at(kPairIds[1]).closings, 0U);
  pair.at(kPairIds[0]).write({{"k", "v"}});
  ASSERT_TRUE(pair.take(reader, rows, 2, 500).has_value());
  EXPECT_EQ(rows.size(), 1U);
  EXPECT_EQ(pair.at(kPairIds[1]).closings, 1U);
  const codec::Timestamp later = pair.at(kPairIds[0]).shard_of("").clock =
      pair.at(kPairIds[0]).time();
  reader.advance_to(later);
  ASSERT_TRUE(pair.take(reader, rows, 1, 500).has_value());
  EXPECT_GE(reader.position().finished_timestamp(), later);
}

TEST(MergedReaderTest, EachKeyspaceNeedsItsLogOnlyFromItsOwnStart) {
  KeyspacePair pair(1);
  KeyspaceStarts starts = pair.from_now();
  pair.at(kPairIds[0]).write({{"k", "wanted"}});
  pair.run(5);
  const codec::Timestamp trimmed = pair.at(kPairIds[1]).write({{"k", "trimmed"}});
  pair.at(kPairIds[1]).trim(trimmed);
  pair.run(5);
  const codec::Timestamp copied = pair.at(kPairIds[1]).write({{"k", "copied"}});
  std::vector<MergedRowId> rows;
  MergedReader early(pair.executor, pair, starts, MergedRowId::end_of(0));
  EXPECT_EQ(pair.take(early, rows, 9, 500).error().code, base::ErrorCode::cursor_too_old);
  starts[kPairIds[1]] = copied;
  MergedReader reader(pair.executor, pair, starts, MergedRowId::end_of(0));
  ASSERT_TRUE(pair.take(reader, rows, 9, 500).has_value());
  EXPECT_EQ(rows, std::vector{pair.all_rows().front()});
}

// Several rows of both keyspaces share each timestamp, so most readers start within one.
TEST(MergedReaderTest, ANewReaderContinuesExactlyAtThePositionWhileShardsSplitAndMerge) {
  for (std::uint64_t seed = 1; seed <= base::testing::seeds_tried(20, 5); ++seed) {
    KeyspacePair pair(seed);
    base::Prng prng(seed);
    const KeyspaceStarts starts = pair.from_now();
    MergedRowId position = MergedRowId::end_of(0);
    std::vector<MergedRowId> rows;
    for (int round = 0; round < 30; ++round) {
      for (int i = 0; i < 6; ++i) {
        testing::FakeShards& shards = pair.at(kPairIds.at(prng.below(2)));
        const std::string key = std::to_string(prng.below(10));
        shards.write({{key, "v"}});
        if (prng.chance(1, 5)) {
          prng.chance(1, 2) ? shards.merge(key) : shards.split(key);
        }
      }
      MergedReader reader(pair.executor, pair, starts, position);
      ASSERT_TRUE(pair.take(reader, rows, round == 29 ? 999 : 1 + prng.below(8), 300).has_value());
      position = reader.position();
    }
    ASSERT_EQ(rows, pair.all_rows()) << "seed " << seed;
  }
}

}  // namespace
}  // namespace ostraka::changes
