#include "cluster/agent/shard_map_builder.h"

#include "base/prng.h"
#include "cluster/directory/keyspace_definition.h"
#include "codec/cluster/directory.h"
#include "codec/cluster/directory_changes.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <deque>
#include <map>
#include <set>
#include <vector>

namespace ostraka::cluster {
namespace {

using model::ShardRecord;

// A directory, and a map that follows it only by patches.
class ShardMapPatches : public ::testing::Test {
 protected:
  static std::string key(std::uint64_t number) { return fmt::format("{:012}", number); }

  void begin(std::size_t shards) {
    for (int keyspace = 0; keyspace < 2; ++keyspace) {
      KeyspaceDefinition definition;
      definition.record.partition = model::Partition::range;
      for (std::size_t i = 1; i < shards / 2; ++i) {
        definition.split_points.push_back(key(i * kSpacing));
      }
      const std::vector<model::ReplicaNode> nodes(3, {model::NodeId(1), model::Incarnation(1)});
      const NewKeyspace added =
          add_keyspace(directory_, definition, std::vector(shards / 2, nodes));
      directory_.keyspaces.push_back(added.record);
      directory_.shards.insert(directory_.shards.end(), added.shards.begin(), added.shards.end());
    }
    map_ = builder_.build(directory_);
  }

  void follow(const model::ShardBounds& changed) {
    auto patch = builder_.patch(map_, directory_, changed);
    ASSERT_TRUE(patch.has_value());
    map_.apply(*std::move(patch));
  }
  void write(const std::vector<ShardRecord>& records) {
    for (const ShardRecord& record : records) {
      ASSERT_TRUE(
          codec::replace_record(codec::directory_key(record.id), codec::encode(record), directory_)
              .has_value());
    }
    for (const ShardRecord& record : records) {
      follow(record.bounds);
    }
  }
  void expect_as_rebuilt() {
    const router::ShardMap whole = ShardMapBuilder(reports_, has_leader_).build(directory_);
    ASSERT_EQ(map_.directory().shards, whole.directory().shards);
    for (const ShardRecord& shard : directory_.shards) {
      ASSERT_EQ(map_.shard(shard.id) == nullptr, whole.shard(shard.id) == nullptr);
      ASSERT_TRUE(map_.shard(shard.id) == nullptr || map_.shard(shard.id)->id == shard.id);
    }
  }

  void move(ShardRecord shard) {
    shard.replica_nodes.front().node =
        model::NodeId(static_cast<std::uint32_t>(prng_.between(1, 100)));
    write({shard});
  }
  // `check` runs after each step: the plan, the child's first report, and the confirmation.
  void split(ShardRecord parent, const std::function<void()>& check) {
    const std::uint64_t lower = parent.bounds.lower.empty() ? 0 : std::stoull(parent.bounds.lower);
    const std::string cut = key(lower + 1 + prng_.below(kSpacing / 4));
    if (!parent.bounds.holds(cut)) {
      return;
    }
    ShardRecord child = expect_split(directory_, parent, cut);
    write({child});
    check();
    ASSERT_NE(builder_.expected(child.id), nullptr);
    led_.insert(child.id);
    follow(child.bounds);
    check();
    finish_split(parent, child);
    write({parent, child});
  }
  void merge(ShardRecord left, ShardRecord right) {
    left.bounds.upper = right.bounds.upper;
    left.bounds.epoch = std::max(left.bounds.epoch, right.bounds.epoch).next();
    reports_[left.id].report = {
        .shard = left.id, .term = {}, .epoch = left.bounds.epoch, .upper = left.bounds.upper};
    follow(map_.shard(left.id)->bounds);
    expect_as_rebuilt();
    right.merged = true;
    write({left, right});
  }

  static constexpr std::uint64_t kSpacing = 1'000'000;
  base::Prng prng_{7};
  model::Directory directory_;
  ShardMapBuilder::Reports reports_;
  std::set<model::ShardId> led_;
  ShardMapBuilder::HasLeader has_leader_ = [this](model::ShardId shard) {
    return led_.contains(shard);
  };
  ShardMapBuilder builder_{reports_, has_leader_};
  router::ShardMap map_;
};

TEST_F(ShardMapPatches, EqualARebuiltMapAfterMovesSplitsAndMerges) {
  begin(12);
  for (int step = 0; step < 300 && !HasFailure(); ++step) {
    const std::vector<ShardRecord> shards = map_.directory().shards;
    const std::size_t index = prng_.below(shards.size());
    const std::uint64_t kind = prng_.below(3);
    if (kind == 0) {
      split(shards[index], [this] { expect_as_rebuilt(); });
    } else if (kind == 1 && !shards[index].bounds.upper.empty()) {
      merge(shards[index], shards[index + 1]);
    } else {
      move(shards[index]);
    }
    expect_as_rebuilt();
  }
}

TEST_F(ShardMapPatches, AChangeBeyondTheNeighboursNeedsARebuild) {
  begin(12);
  reports_[directory_.shards[0].id].report = {
      .shard = {}, .term = {}, .epoch = model::Epoch(9), .upper = ""};
  EXPECT_FALSE(builder_.patch(map_, directory_, directory_.shards[0].bounds).has_value());
}

// A node that was partitioned receives the leaders' reports before the directory's changes.
class LaggingDirectory : public ShardMapPatches {
 protected:
  // As ShardAgent::route().
  void route(const model::ShardBounds& changed) {
    if (auto patch = builder_.patch(map_, directory_, changed)) {
      map_.apply(*std::move(patch));
    } else {
      map_ = builder_.build(directory_);
    }
  }
  static void put(const std::vector<ShardRecord>& records, model::Directory& directory) {
    for (const ShardRecord& record : records) {
      ASSERT_TRUE(
          codec::replace_record(codec::directory_key(record.id), codec::encode(record), directory)
              .has_value());
    }
  }
  void commit(const std::vector<ShardRecord>& records) {
    put(records, current_);
    unapplied_.push_back(records);
  }
  // The agent may see several log entries at once, and then only the newest form of each record.
  void apply_some_changes() {
    std::map<model::ShardId, model::ShardBounds> changed;
    for (std::uint64_t n = 1 + prng_.below(4); n > 0 && !unapplied_.empty(); --n) {
      put(unapplied_.front(), directory_);
      for (const ShardRecord& record : unapplied_.front()) {
        changed[record.id] = record.bounds;
      }
      unapplied_.pop_front();
    }
    for (const auto& [id, bounds] : changed) {
      route(bounds);
    }
  }
  void report(const ShardRecord& shard) {
    reports_[shard.id].report = {
        .shard = shard.id, .term = {}, .epoch = shard.bounds.epoch, .upper = shard.bounds.upper};
    led_.insert(shard.id);
    const ShardRecord* const routed = map_.shard(shard.id);
    const model::ShardBounds* const bounds =
        routed != nullptr ? &routed->bounds : builder_.expected(shard.id);
    if (bounds != nullptr) {
      route(model::ShardBounds(*bounds));
    }
  }
  void split_at(ShardRecord parent, const std::string& cut) {
    ShardRecord child = expect_split(current_, parent, cut);
    commit({child});
    finish_split(parent, child);
    commit({parent, child});
  }
  void absorb(ShardRecord left, ShardRecord right) {
    left.bounds.upper = right.bounds.upper;
    left.bounds.epoch = std::max(left.bounds.epoch, right.bounds.epoch).next();
    right.merged = true;
    commit({left, right});
  }
  [[nodiscard]] std::vector<ShardRecord> current_shards() const {
    return router::ShardMap(current_).directory().shards;
  }
  void expect_no_gap() const {
    for (const model::KeyspaceRecord& keyspace : directory_.keyspaces) {
      std::string end;
      for (const ShardRecord& shard : map_.shards(keyspace.id)) {
        ASSERT_EQ(shard.bounds.lower, end);
        end = shard.bounds.upper;
      }
      ASSERT_EQ(end, "") << "no shard has the last keys";
    }
  }
  void expect_to_catch_up() {
    while (!unapplied_.empty()) {
      apply_some_changes();
      expect_no_gap();
    }
    EXPECT_EQ(map_.directory().shards, current_shards());
  }

  model::Directory current_;
  std::deque<std::vector<ShardRecord>> unapplied_;
};

TEST_F(LaggingDirectory, AReportOfAMergeAfterAnUnknownSplitLosesNoKeys) {
  begin(4);
  current_ = directory_;
  split_at(current_shards()[1], key(2 * kSpacing));
  absorb(current_shards()[0], current_shards()[1]);
  report(current_shards()[0]);
  expect_no_gap();
  expect_to_catch_up();
}

TEST_F(LaggingDirectory, TheMapCoversAllKeysAndCatchesUp) {
  begin(8);
  current_ = directory_;
  for (int step = 0; step < 5000 && !HasFailure(); ++step) {
    const std::vector<ShardRecord> shards = current_shards();
    const std::size_t index = prng_.below(shards.size());
    const ShardRecord& shard = shards[index];
    const std::string cut = key(prng_.below(4 * kSpacing));
    const std::uint64_t kind = prng_.below(20);
    if (kind < 7 && shard.bounds.holds(cut) && cut != shard.bounds.lower) {
      split_at(shard, cut);
    } else if (kind >= 7 && kind < 9 && !shard.bounds.upper.empty()) {
      absorb(shard, shards[index + 1]);
    } else if (kind == 9 && prng_.below(3) == 0) {
      expect_to_catch_up();
    } else if (kind == 10) {
      apply_some_changes();
    } else {
      report(shard);
    }
    expect_no_gap();
  }
}

// A measurement for `scripts/test --full`; docs/benchmarks.md has the figures.
TEST_F(ShardMapPatches, DISABLED_TimeOfAChangeAtAHundredThousandShards) {
  constexpr int kChanges = 100;
  begin(100'000);
  const auto milliseconds_of = [this](const std::function<void(const ShardRecord&)>& change) {
    const std::clock_t began = std::clock();
    for (int i = 0; i < kChanges; ++i) {
      change(ShardRecord(map_.directory().shards[prng_.below(100'000)]));
    }
    return static_cast<double>(std::clock() - began) / 1000 / kChanges;
  };
  std::printf("move: %.3f ms\n",
              milliseconds_of([this](const ShardRecord& shard) { move(shard); }));
  std::printf("split, all three steps: %.3f ms\n",
              milliseconds_of([this](const ShardRecord& shard) { split(shard, [] {}); }));
  expect_as_rebuilt();
  std::printf("copy of the directory: %.3f ms\n", milliseconds_of([this](const ShardRecord&) {
                EXPECT_FALSE(model::Directory(directory_).shards.empty());
              }));
  std::printf("rebuild: %.3f ms\n",
              milliseconds_of([this](const ShardRecord&) { map_ = builder_.build(directory_); }));
}

}  // namespace
}  // namespace ostraka::cluster
