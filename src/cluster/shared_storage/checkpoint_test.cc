#include "cluster/shared_storage/checkpoint.h"

#include "base/prng.h"
#include "cluster/shared_storage/checkpoint_cover.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::cluster {
namespace {

Checkpoint example_checkpoint() {
  const model::ShardId shard(7);
  return {.shard = shard,
          .bounds = {.keyspace = model::kPartitionedFirst, .lower = "a", .upper = "m"},
          .index = model::LogIndex(9),
          .term = model::Term(2),
          .keyspace = {.id = model::kPartitionedFirst, .name = "k", .spread = {}, .store = "cold"},
          .tables = {{.shard = shard, .sequence = 1, .random = 2}},
          .rows = {{.key = kv::checkpoint_row_ranges(shard).back().lower + "x", .value = "y"}}};
}

TEST(CheckpointFormat, AnyDamageIsDetected) {
  const std::string encoded = encode(example_checkpoint());
  EXPECT_EQ(encode(decode_checkpoint(encoded).value()), encoded);
  for (std::size_t i = 0; i < encoded.size(); ++i) {
    std::string flipped = encoded;
    flipped[i] = static_cast<char>(flipped[i] ^ 1);
    EXPECT_EQ(decode_checkpoint(flipped).error().code, base::ErrorCode::object_damaged);
    EXPECT_EQ(decode_checkpoint(encoded.substr(0, i)).error().code,
              base::ErrorCode::object_damaged);
  }
}

TEST(CheckpointFormat, RowsOfAnotherShardAreRefused) {
  Checkpoint checkpoint = example_checkpoint();
  checkpoint.shard = model::ShardId(8);
  EXPECT_FALSE(decode_checkpoint(encode(checkpoint)).has_value());
}

TEST(CheckpointFormat, OnlyExactNamesAreParsed) {
  EXPECT_EQ(parse_checkpoint_name("7-2-9-5-00000000000000ff"),
            (CheckpointName{model::Epoch(2), model::ShardId(7), model::LogIndex(9), 5, 255}));
  for (const char* other : {"", "7-2-9", "7-2-9-5-ff", "07-2-9-5-00000000000000ff"}) {
    EXPECT_EQ(parse_checkpoint_name(other), std::nullopt) << other;
  }
}

// Shards split and merge at random, and only some of their checkpoints reach the store.
class RandomShardHistory {
 public:
  explicit RandomShardHistory(std::uint64_t seed) : prng_(seed) {
    for (int step = 0; step < 40; ++step) {
      const std::size_t at = prng_.below(shards_.size());
      prng_.chance(1, 2) ? checkpoint(shards_[at]) : prng_.chance(2, 3) ? split(at) : merge(at);
    }
  }

  std::vector<FoundCheckpoint> found;  // in the order of writing

 private:
  struct Shard {
    model::ShardId id;
    model::ShardBounds bounds;
    std::uint64_t index = 0;
  };

  void checkpoint(Shard& shard) {
    shard.index += 1 + prng_.below(100);
    found.push_back({.name = {shard.bounds.epoch, shard.id, model::LogIndex(shard.index)},
                     .content = {.bounds = shard.bounds}});
    if (prng_.chance(1, 4)) {
      found.back().missing_table.emplace();
    }
  }
  void split(std::size_t at) {
    const std::string key(1, static_cast<char>('b' + prng_.below(20)));
    Shard child = shards_[at];
    if (child.bounds.holds(key) && key != child.bounds.lower) {
      child.id = model::ShardId(++last_id_);
      child.bounds.epoch = shards_[at].bounds.epoch = child.bounds.epoch.next();
      child.bounds.lower = shards_[at].bounds.upper = key;
      shards_.insert(shards_.begin() + static_cast<std::ptrdiff_t>(at) + 1, child);
    }
  }
  void merge(std::size_t at) {
    if (at + 1 < shards_.size()) {
      model::ShardBounds& left = shards_[at].bounds;
      left.upper = shards_[at + 1].bounds.upper;
      left.epoch = std::max(left.epoch, shards_[at + 1].bounds.epoch).next();
      shards_.erase(shards_.begin() + static_cast<std::ptrdiff_t>(at) + 1);
    }
  }

  base::Prng prng_;
  std::uint64_t last_id_ = 2;
  std::vector<Shard> shards_{{.id = model::ShardId(2), .bounds = {}}};
};

void expect_last_written(const std::vector<FoundCheckpoint>& found,
                         const model::ShardBounds& wanted) {
  const std::vector<CoverPiece> cover = select_cover(found, wanted);
  std::string next = wanted.lower;
  for (const CoverPiece& piece : cover) {
    ASSERT_EQ(piece.lower, std::exchange(next, piece.upper));
    const model::ShardBounds keys{.keyspace = {}, .lower = piece.lower, .upper = piece.upper};
    ASSERT_TRUE(keys.holds(keys.lower));
    for (std::string key = "a"; key != "z"; ++key[0]) {
      const FoundCheckpoint* last = nullptr;
      for (const FoundCheckpoint& each : found) {
        last = each.content.bounds.holds(key) && !each.missing_table.has_value() ? &each : last;
      }
      ASSERT_TRUE(!keys.holds(key) || piece.source == last) << key;
    }
  }
  EXPECT_EQ(next, wanted.upper);
}

TEST(CheckpointCover, EachKeyGetsTheLastCompleteCheckpointThatHeldIt) {
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    SCOPED_TRACE(seed);
    const RandomShardHistory history(seed);
    expect_last_written(history.found, {});
    expect_last_written(history.found, {.keyspace = {}, .lower = "e", .upper = "p"});
  }
}

TEST(CheckpointCover, TheOwnFolderGoesBeforeThatOfAnotherCluster) {
  const std::vector<FoundCheckpoint> found{{.name = {.epoch = model::Epoch(9)}, .generation = 1},
                                           {.name = {.epoch = model::Epoch(1)}}};
  EXPECT_EQ(select_cover(found), (std::vector<CoverPiece>{{.source = &found[1]}}));
}

}  // namespace
}  // namespace ostraka::cluster
