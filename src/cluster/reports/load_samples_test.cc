// Tests the split points and hot keys derived from load samples.
#include "cluster/reports/load_samples.h"

#include "codec/cluster/position.h"
#include "codec/command/operation.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>

namespace ostraka::cluster {
namespace {

using model::Partition;

void ask(LoadSample& sample, const std::string& key, Partition partition, int times) {
  codec::CommandBuilder builder;
  builder.add({.code = codec::OpCode::get, .keyspace = model::kPartitionedFirst, .key = key});
  const std::string command = builder.take();
  for (int i = 0; i < times * 64; ++i) {
    sample.note(command, partition);
  }
}

model::ShardBounds all(Partition partition) {
  return {.keyspace = model::kPartitionedFirst, .partition = partition, .lower = {}, .upper = {}};
}

TEST(LoadSample, HalvesTheLoadAndNotTheKeys) {
  LoadSample sample;
  EXPECT_FALSE(sample.middle(all(Partition::range)).has_value());
  for (int round = 0; round < 8; ++round) {
    for (const char* key : {"a", "x1", "x2", "x3", "x4", "x5", "x6", "z"}) {
      ask(sample, key, Partition::range, 1);
    }
  }
  EXPECT_EQ(sample.middle(all(Partition::range)), "x4");
}

TEST(LoadSample, SeesEveryKeyOfAClientThatRepeatsAPipeline) {
  codec::CommandBuilder builder;
  for (const char* key : {"a", "b", "c", "d"}) {
    builder.add({.code = codec::OpCode::get, .keyspace = model::kPartitionedFirst, .key = key});
  }
  const std::string pipeline = builder.take();
  LoadSample sample;
  for (int i = 0; i < 4000; ++i) {
    sample.note(pipeline, Partition::range);
  }
  EXPECT_EQ(sample.hot_key(all(Partition::range)), std::nullopt);
  EXPECT_EQ(sample.middle(all(Partition::range)), "c");
}

TEST(LoadSample, CountsEveryKeyOfARunOfWrites) {
  codec::CommandBuilder builder;
  builder.add({.code = codec::OpCode::prepare, .keyspace = model::kPartitionedFirst});
  for (const char* key : {"first", "hot", "hot", "hot", "hot"}) {
    builder.add({.code = codec::OpCode::set, .keyspace = model::kPartitionedFirst, .key = key});
  }
  const std::string run = builder.take();
  LoadSample sample;
  for (int i = 0; i < 1000; ++i) {
    sample.note(run, Partition::range);
  }
  EXPECT_EQ(sample.hot_key(all(Partition::range)), "hot");
  EXPECT_EQ(sample.take_extra_key_count(), 4000U);
  EXPECT_EQ(sample.take_extra_key_count(), 0U);
}

TEST(LoadSample, CountsEveryKeyOfARead) {
  codec::CommandBuilder builder;
  for (const char* key : {"a", "b", "c"}) {
    builder.add({.code = codec::OpCode::get, .keyspace = model::kPartitionedFirst, .key = key});
  }
  LoadSample sample;
  sample.note(builder.take(), Partition::range);
  ask(sample, "a", Partition::range, 1);
  EXPECT_EQ(sample.take_extra_key_count(), 2U);
}

TEST(LoadSample, SeesTheKeyAfterTheRoutersPrefix) {
  LoadSample sample;
  for (const codec::OpCode first : {codec::OpCode::follows, codec::OpCode::prepare}) {
    codec::CommandBuilder builder;
    builder.add({.code = first, .keyspace = model::kPartitionedFirst});
    builder.add({.code = codec::OpCode::set, .keyspace = model::kPartitionedFirst, .key = "hot"});
    const std::string command = builder.take();
    for (int i = 0; i < 40 * 64; ++i) {
      sample.note(command, Partition::range);
    }
  }
  EXPECT_EQ(sample.hot_key(all(Partition::range)), "hot");
}

TEST(LoadSample, OneHotKeyCannotBeSplit) {
  LoadSample sample;
  ask(sample, "cold", Partition::range, 6);
  ask(sample, "hot", Partition::range, 100);
  EXPECT_FALSE(sample.middle(all(Partition::range)).has_value());
}

TEST(LoadSample, AHotKeyIsNamedAndItsShardIsSplitOnlyForSize) {
  LoadSample sample;
  for (char key = 'a'; key < 'p'; ++key) {
    sample.note_key(std::string(1, key), Partition::range);
    ask(sample, std::string(1, key), Partition::range, 5);
  }
  EXPECT_EQ(sample.hot_key(all(Partition::range)), std::nullopt);
  ask(sample, "hot", Partition::range, 120);
  EXPECT_EQ(sample.hot_key(all(Partition::range)), "hot");
  EXPECT_EQ(sample.split_key(all(Partition::range), /*is_large=*/false), std::nullopt);
  EXPECT_EQ(sample.split_key(all(Partition::range), /*is_large=*/true), "h");
}

TEST(LoadSample, AHotTagIsNamed) {
  for (const Partition partition : {Partition::range, Partition::slots}) {
    LoadSample sample;
    for (int i = 0; i < 70; ++i) {
      ask(sample, "{user7}" + std::to_string(i), partition, 1);
    }
    EXPECT_EQ(sample.hot_key(all(partition)), "{user7}*");
  }
}

TEST(LoadSample, AnIdleShardIsSplitByItsKeys) {
  LoadSample sample;
  for (int i = 0; i < 15; ++i) {
    EXPECT_FALSE(sample.middle_of_keys(all(Partition::range)).has_value());
    sample.note_key(std::string(1, static_cast<char>('a' + (i * 4) % 15)), Partition::range);
  }
  EXPECT_EQ(sample.middle_of_keys(all(Partition::range)), "h");
}

TEST(LoadSample, KeysAreDrawnRarelyUnlessTheShardGrowsOrItsBoundsChange) {
  LoadSample sample;
  model::ShardBounds bounds = all(Partition::range);
  const auto draws_in = [&](int reports, std::uint64_t bytes, const char* key) {
    int draws = 0;
    for (int i = 0; i < reports; ++i) {
      if (sample.is_draw_due(bounds, bytes)) {
        sample.note_key(key, Partition::range);
        ++draws;
      }
    }
    return draws;
  };
  EXPECT_EQ(draws_in(15, 1000, "m"), 15);
  EXPECT_EQ(draws_in(64, 1250, "m"), 4);
  EXPECT_EQ(draws_in(15 + 16, 1251, "t"), 15 + 1);
  EXPECT_EQ(sample.middle_of_keys(bounds), "t");
  bounds.upper = "t";
  EXPECT_EQ(draws_in(15 + 16, 600, "c"), 15 + 1);
  EXPECT_EQ(draws_in(16, 100, "c"), 1);
  EXPECT_EQ(draws_in(15, 126, "d"), 15);
}

TEST(LoadSample, TagsAndSlotsAreNotSplit) {
  LoadSample sample;
  for (int i = 0; i < 40; ++i) {
    ask(sample, "{a}" + std::to_string(i), Partition::range, 1);
    ask(sample, "{b}" + std::to_string(i), Partition::range, 1);
  }
  EXPECT_EQ(sample.middle(all(Partition::range)), "{b}");
  LoadSample slots;
  for (int i = 0; i < 100; ++i) {
    ask(slots, "k" + std::to_string(i), Partition::slots, 1);
  }
  const auto cut = slots.middle(all(Partition::slots));
  ASSERT_TRUE(cut.has_value());
  EXPECT_EQ(cut->size(), codec::kSlotBytes);
}

}  // namespace
}  // namespace ostraka::cluster
