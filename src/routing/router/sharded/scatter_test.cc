// Tests scatter-gather: the request that each shard gets, and how the answers are combined.
#include "routing/router/sharded/scatter.h"

#include "routing/router/cluster_world_test.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace ostraka::router::testing {
namespace {

using codec::OpCode;

// The answer to a flush that deleted everything from its start position to `end`.
std::string removed_to(std::string_view end) {
  std::string results;
  codec::ResultWriter writer(results);
  writer.ok();
  if (!end.empty()) {
    writer.array(2);
    writer.bytes(end);
  }
  writer.integer(0);
  return results;
}

class ScatterTest : public ::testing::Test {
 protected:
  void begin(const std::vector<codec::Operation>& operations, bool read_only) {
    command_ = command_of(operations);
    base::Result<std::unique_ptr<Scatter>> made = make_scatter(command_, read_only);
    ASSERT_TRUE(made.has_value()) << made.error().to_string();
    scatter_ = std::move(*made);
  }
  std::vector<ShardSubrequest> pieces() {
    base::Result<std::vector<ShardSubrequest>> pieces = scatter_->next_requests(*map_, finder_);
    EXPECT_TRUE(pieces.has_value());
    return pieces.value_or(std::vector<ShardSubrequest>());
  }
  void take(const ShardSubrequest& piece, const std::string& results) {
    EXPECT_TRUE(scatter_->take(piece, results).has_value());
  }

  std::shared_ptr<ShardMap> map_ =
      map_of({{.shard = 2, .lower = ""}, {.shard = 3, .lower = "h"}, {.shard = 4, .lower = "p"}});
  RouteFinder finder_;
  std::string command_;
  std::unique_ptr<Scatter> scatter_;
};

TEST_F(ScatterTest, AnswersComeInTheOrderOfTheOperations) {
  begin({{.code = OpCode::get, .keyspace = kRange, .key = "x"},
         {.code = OpCode::get, .keyspace = kRange, .key = "a"},
         {.code = OpCode::get, .keyspace = kRange, .key = "y"}},
        /*read_only=*/true);
  const std::vector<ShardSubrequest> asked = pieces();
  ASSERT_EQ(asked.size(), 2U);
  EXPECT_EQ(asked[0].shard, model::ShardId(2));
  EXPECT_EQ(asked[0].command, get("a"));
  EXPECT_EQ(asked[1].shard, model::ShardId(4));
  take(asked[1], text("X") + text("Y"));
  take(asked[0], text("A"));
  EXPECT_TRUE(pieces().empty());
  EXPECT_EQ(scatter_->results(), text("X") + text("A") + text("Y"));
}

// TTL = expiry - log time, both from the same shard.
TEST_F(ScatterTest, TheTimeIsAskedOfTheShardThatHasTheKeyBeforeIt) {
  begin({{.code = OpCode::expiry_of, .keyspace = kRange, .key = "x"},
         {.code = OpCode::log_time, .keyspace = kRange},
         {.code = OpCode::expiry_of, .keyspace = kRange, .key = "a"},
         {.code = OpCode::log_time, .keyspace = kRange}},
        /*read_only=*/true);
  for (const ShardSubrequest& piece : pieces()) {
    EXPECT_EQ(piece.operations.size(), 2U);
    EXPECT_EQ(piece.operations[0] + 1, piece.operations[1]);
  }
}

TEST_F(ScatterTest, WhatHasNoAnswerIsAskedAgainByTheNextMap) {
  begin({{.code = OpCode::get, .keyspace = kRange, .key = "a"},
         {.code = OpCode::get, .keyspace = kRange, .key = "x"}},
        /*read_only=*/true);
  take(pieces()[0], text("A"));
  EXPECT_EQ(scatter_->rest(), get("x"));
  map_ = map_of({{.shard = 2, .lower = ""}, {.shard = 7, .lower = "h"}});
  const std::vector<ShardSubrequest> again = pieces();
  ASSERT_EQ(again.size(), 1U);
  EXPECT_EQ(again[0].shard, model::ShardId(7));
  EXPECT_EQ(again[0].command, get("x"));
}

TEST_F(ScatterTest, ArraysAreOneValue) {
  begin({{.code = OpCode::scan, .keyspace = kRange, .key = "a"},
         {.code = OpCode::get, .keyspace = kRange, .key = "b"},
         {.code = OpCode::get, .keyspace = kRange, .key = "x"}},
        /*read_only=*/true);
  std::string scanned;
  codec::ResultWriter writer(scanned);
  writer.array(2);
  writer.bytes("h");
  writer.array(1);
  writer.bytes("b");
  const std::vector<ShardSubrequest> asked = pieces();
  take(asked[0], scanned + text("B"));
  take(asked[1], nil());
  EXPECT_EQ(scatter_->results(), scanned + text("B") + nil());
  EXPECT_FALSE(scatter_->take(asked[0], scanned).has_value()) << "one answer is missing";
}

TEST_F(ScatterTest, AKeyAtRandomIsLookedForUntilOneIsFoundOrAllShardsAreEmpty) {
  for (const int empty_shards : {1, 3}) {
    begin({{.code = OpCode::random_key, .keyspace = kRange, .number = 5}}, /*read_only=*/true);
    std::vector<std::uint64_t> asked;
    for (std::vector<ShardSubrequest> next = pieces(); !next.empty(); next = pieces()) {
      asked.push_back(next[0].shard.value());
      take(next[0], static_cast<int>(asked.size()) > empty_shards ? text("k") : nil());
    }
    EXPECT_EQ(asked, empty_shards == 1 ? (std::vector<std::uint64_t>{4, 2})
                                       : (std::vector<std::uint64_t>{4, 2, 3}));
    EXPECT_EQ(scatter_->results(), empty_shards == 1 ? text("k") : nil());
  }
}

TEST_F(ScatterTest, AFlushIsDoneWhenEveryPositionWasRemoved) {
  begin({{.code = OpCode::flush_keyspace, .keyspace = kRange}}, /*read_only=*/false);
  std::vector<ShardSubrequest> asked = pieces();
  ASSERT_EQ(asked.size(), 3U);
  EXPECT_FALSE(scatter_->is_partly_done());
  take(asked[0], removed_to("h"));
  take(asked[1], removed_to("k"));  // it has split, which this map does not show
  take(asked[2], removed_to(""));
  EXPECT_TRUE(scatter_->is_partly_done());
  asked = pieces();
  ASSERT_EQ(asked.size(), 1U);
  EXPECT_EQ(asked[0].begin, "k") << "where shard 3 will say that it is the wrong one";
  map_ = map_of({{.shard = 2, .lower = ""},
                 {.shard = 3, .lower = "h"},
                 {.shard = 5, .lower = "k"},
                 {.shard = 4, .lower = "p"}});
  asked = pieces();
  ASSERT_EQ(asked.size(), 1U);
  EXPECT_EQ(asked[0].shard, model::ShardId(5));
  take(asked[0], removed_to("p"));
  EXPECT_TRUE(pieces().empty());
  std::string ok;
  codec::ResultWriter(ok).ok();
  EXPECT_EQ(scatter_->results(), ok);
}

TEST_F(ScatterTest, WritesAreNotSplit) {
  for (const OpCode second : {OpCode::set, OpCode::flush_keyspace}) {
    const std::string command =
        command_of({{.code = OpCode::set, .keyspace = kRange, .key = "a", .value = "v"},
                    {.code = second, .keyspace = kRange, .key = "x"}});
    const base::Result<std::unique_ptr<Scatter>> made = make_scatter(command, false);
    ASSERT_FALSE(made.has_value());
    EXPECT_EQ(made.error().code, ErrorCode::invalid_argument);
  }
}

TEST_F(ScatterTest, AScanDownwardsGoesToTheShardBelow) {
  const auto shard_of = [this](base::ByteView below) {
    return finder_
        .find(*map_,
              codec::Operation{.code = OpCode::scan_reverse, .keyspace = kRange, .key2 = below})
        .value_or(CommandRoute{})
        .shard.value();
  };
  EXPECT_EQ(shard_of(""), 4U);
  EXPECT_EQ(shard_of("p"), 3U);
  EXPECT_EQ(shard_of("pa"), 4U);
  EXPECT_EQ(shard_of("h"), 2U);
}

}  // namespace
}  // namespace ostraka::router::testing
