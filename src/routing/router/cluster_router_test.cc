// Tests which shard gets a command, and what happens when the shard map is stale.
#include "base/plant_bug.h"
#include "routing/router/cluster_world_test.h"
#include "routing/router/forward/frames.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::router::testing {
namespace {

using Commands = std::vector<std::string>;

TEST_F(ClusterRouterTest, AShardHasASessionOfTheNodeFromItsFirstWriteOn) {
  const auto elect = [this] {
    for (const std::uint64_t shard : {1U, 2U}) {
      router_->on_leadership(model::ShardId(shard), /*leads_here=*/true, kSelf);
    }
    run(Duration::seconds(3));
  };
  elect();
  EXPECT_FALSE(shards_[1].registered.empty()) << "the home shard";
  submit(open(), get("a"), /*read_only=*/true);
  elect();
  EXPECT_TRUE(shards_[2].registered.empty()) << "a read needs none";
  TestCall& write = submit(open(), set("a"));
  register_at(2);
  answer(2, 1, "done");
  EXPECT_EQ(write.text, "done");
}

TEST_F(ClusterRouterTest, AWriteThatFindsTheSessionExpiredIsDoneInTheNext) {
  TestCall& write = submit(open(), set("a"));
  register_at(2);
  const model::SessionId expired = shards_[2].registered.back();
  router_->on_result(model::ShardId(2), expired, model::Serial(1),
                     base::fail(ErrorCode::session_expired));
  register_at(2);
  ASSERT_NE(shards_[2].registered.back(), expired);
  EXPECT_EQ(given(2), (Commands{set("a"), set("a")}));
  answer(2, 1, "done");
  EXPECT_EQ(write.text, "done");
}

TEST_F(ClusterRouterTest, CommandsGoWhereTheirKeysAre) {
  Session& session = open();
  submit(session, set("a"));
  submit(session, set("x"));
  submit(session, set("h", "v", kMetaShardKeyspace));
  register_at(1);
  register_at(2);
  register_at(3);
  EXPECT_EQ(given(1), Commands{set("h", "v", kMetaShardKeyspace)});
  EXPECT_EQ(given(2), Commands{set("a")});
  EXPECT_EQ(given(3), Commands{set("x")});
  EXPECT_EQ(session.in_flight(), 3U);
}

TEST_F(ClusterRouterTest, AShardThatDoesNotHaveTheKeysIsNotTheLastWord) {
  TestCall& write = submit(open(), set("x"));
  register_at(3);
  answer(3, 1, wrong_shard());
  run();
  EXPECT_EQ(write.completions, 0);
  router_->set_map(map_of({{.shard = 2, .lower = ""}, {.shard = 4, .lower = "m"}}));
  register_at(4);
  EXPECT_EQ(given(4), Commands{set("x")});
  answer(4, 1, "done");
  EXPECT_EQ(write.text, "done");
}

TEST_F(ClusterRouterTest, WithoutAnotherMapTheShardIsAskedAgainUntilTheDeadline) {
  TestCall& write = submit(open(), set("x"));
  register_at(3);
  for (std::uint64_t serial = 1; write.completions == 0; ++serial) {
    ASSERT_LT(serial, 100U);
    if (given(3).size() >= serial) {
      answer(3, serial, wrong_shard());
    }
    run(Duration::milliseconds(330));
  }
  EXPECT_GT(given(3).size(), 5U);
  EXPECT_EQ(base::certainty_of(write.code), base::Certainty::definite);
}

// The wrong shard returns the first write to a key; the second write must not overtake it.
TEST_F(ClusterRouterTest, WhatHasToGoElsewhereIsNotOvertaken) {
  for (const bool is_planted : {false, true}) {
    make_router({});
    shards_[3].batches.clear();
    shards_[4].batches.clear();
    const base::PlantBug bug(is_planted ? base::PlantedBug::router_overtake_moved
                                        : base::PlantedBug::none);
    Session& session = open();
    submit(session, set("x", "first"));
    register_at(3);
    router_->set_map(map_of({{.shard = 2, .lower = ""}, {.shard = 4, .lower = "m"}}));
    submit(session, set("x", "second"));
    submit(session, set("a"));
    run(Duration::milliseconds(10));
    answer(3, 1, wrong_shard());
    run();
    register_at(4);
    const Commands in_order{set("x", "first"), set("x", "second")};
    EXPECT_EQ(given(4) == in_order, !is_planted);
  }
}

TEST_F(ClusterRouterTest, CommandsOnOtherKeysDoNotWait) {
  Session& session = open();
  submit(session, set("x"));
  register_at(3);
  router_->set_map(map_of({{.shard = 2, .lower = ""}, {.shard = 4, .lower = "m"}}));
  submit(session, set("a"));
  register_at(2);
  EXPECT_EQ(given(2), Commands{set("a")});
}

// A script may use keys of its shard that it does not declare.
TEST_F(ClusterRouterTest, AScriptGoesWhereItsKeyIsAndNothingOvertakesIt) {
  const auto script = [](base::ByteView key) {
    return command_of({{.code = codec::OpCode::run_script, .keyspace = kRange, .key = key}});
  };
  Session& session = open();
  submit(session, script("x"));
  register_at(3);
  EXPECT_EQ(given(3), Commands{script("x")});
  router_->set_map(map_of({{.shard = 2, .lower = ""}, {.shard = 4, .lower = "m"}}));
  submit(session, set("y"));
  run(Duration::milliseconds(10));
  answer(3, 1, wrong_shard());
  run();
  register_at(4);
  EXPECT_EQ(given(4), (Commands{script("x"), set("y")}));
}

TEST_F(ClusterRouterTest, AWriteThatWasOvertakenOnItsWayIsNotDoneAfterwards) {
  Session& session = open();
  TestCall& first = submit(session, set("x", "first"));
  TestCall& second = submit(session, set("x", "second"));
  register_at(3);
  ASSERT_EQ(given(3).size(), 2U);
  answer(3, 1, wrong_shard());
  run(Duration::milliseconds(100));
  EXPECT_EQ(given(3).size(), 2U) << "the second may come back too, and goes behind it then";
  answer(3, 2, "done");
  run(Duration::milliseconds(100));
  EXPECT_EQ(second.text, "done");
  ASSERT_EQ(first.completions, 1);
  EXPECT_EQ(first.code, ErrorCode::stale_epoch);
  EXPECT_EQ(given(3).size(), 2U);
}

TEST_F(ClusterRouterTest, CallsOfADroppedKeyspaceEnd) {
  Session& session = open();
  TestCall& sent = submit(session, set("x"));
  register_at(3);
  router_->set_map(map_of({}));
  TestCall& after = submit(session, set("x"));
  EXPECT_EQ(after.code, ErrorCode::not_found);
  answer(3, 1, wrong_shard());
  run();
  ASSERT_EQ(sent.completions, 1);
  EXPECT_EQ(sent.code, ErrorCode::not_found);
  EXPECT_FALSE(router_->database(16).has_value());
}

// The shard's replicas are deleted, so no reply comes, and the calls may have been executed.
TEST_F(ClusterRouterTest, AShardThatIsGoneKeepsItsCallsForAShortWhile) {
  shards_[3].leader_id = {};
  TestCall& not_sent = submit(open(), set("x"));
  run(Duration::milliseconds(100));
  router_->set_map(map_of({{.shard = 2, .lower = ""}}));
  run(Duration::milliseconds(1100));
  register_at(2);
  EXPECT_EQ(given(2), Commands{set("x")});
  EXPECT_EQ(not_sent.completions, 0);
}

TEST_F(ClusterRouterTest, AShardThatIsInTheMapAgainKeepsItsCalls) {
  TestCall& write = submit(open(), set("x"));
  register_at(3);
  const std::shared_ptr<ShardMap> both =
      map_of({{.shard = 2, .lower = ""}, {.shard = 3, .lower = "m"}});
  router_->set_map(map_of({{.shard = 2, .lower = ""}}));
  router_->set_map(both);
  run(Duration::seconds(2));
  EXPECT_EQ(write.completions, 0);
  answer(3, 1, "done");
  EXPECT_EQ(write.text, "done");
}

// The local replica learns of its keys later than the map does, by an unknown delay.
TEST_F(ClusterRouterTest, AReadThatAStaleReplicaReturnsGoesToTheLeader) {
  shards_[3].answer_reads = false;
  TestCall call;
  call.command = base::Buffer::copy(get("x"));
  call.read_only = true;
  call.consistency.kind = ConsistencyKind::stale;
  call.deadline = executor_.now() + Duration::seconds(5);
  open().submit(call);
  ASSERT_EQ(shards_[3].reads.size(), 1U);
  EXPECT_EQ(shards_[3].reads[0]->kind, replica::ReadKind::stale);
  shards_[3].reads[0]->complete(base::ByteView(wrong_shard()));
  run(Duration::milliseconds(50));
  ASSERT_EQ(shards_[3].reads.size(), 2U);
  EXPECT_EQ(shards_[3].reads[1]->kind, replica::ReadKind::linearizable);
  shards_[3].reads[1]->complete(base::ByteView(text("X")));
  EXPECT_EQ(call.text, text("X"));
}

TEST_F(ClusterRouterTest, TheBoundsOfTheNodeAreOfAllShardsTogether) {
  make_router({.node_calls_max = 2});
  submit(open(), set("a"));
  submit(open(), set("x"));
  EXPECT_EQ(submit(open(), set("b")).code, ErrorCode::busy);
  EXPECT_EQ(submit(open(), set("b", "v", kMetaShardKeyspace)).code, ErrorCode::busy);
  EXPECT_EQ(router_->status().calls_in_flight, 2U);
  sessions_.clear();
  EXPECT_EQ(router_->status().calls_in_flight, 0U);
}

TEST_F(ClusterRouterTest, ASessionThatEndsCompletesWhatIsInFlight) {
  Session& session = open();
  TestCall& sent = submit(session, set("x"));
  register_at(3);
  router_->set_map(map_of({{.shard = 2, .lower = ""}, {.shard = 4, .lower = "m"}}));
  TestCall& waiting = submit(session, set("x"));
  sessions_.clear();
  EXPECT_EQ(sent.code, ErrorCode::cancelled);
  EXPECT_EQ(sent.completions, 1);
  EXPECT_EQ(waiting.completions, 1);
}

TEST_F(ClusterRouterTest, AStopEndsEverything) {
  Session& session = open();
  TestCall& sent = submit(session, set("x"));
  register_at(3);
  router_->set_map(map_of({{.shard = 2, .lower = ""}, {.shard = 4, .lower = "m"}}));
  TestCall& waiting = submit(session, set("x"));
  router_->stop();
  EXPECT_EQ(sent.code, ErrorCode::unknown_outcome);
  EXPECT_EQ(waiting.code, ErrorCode::shutting_down);
  EXPECT_EQ(submit(session, set("a")).code, ErrorCode::shutting_down);
}

TEST_F(ClusterRouterTest, AReadOfSeveralShardsIsCompleteWhenAllHaveAnswered) {
  for (const std::uint64_t shard : {2U, 3U, 4U}) {
    shards_[shard].answer_reads = false;
  }
  const std::string both =
      command_of({{.code = codec::OpCode::get, .keyspace = kRange, .key = "x"},
                  {.code = codec::OpCode::get, .keyspace = kRange, .key = "a"}});
  TestCall& call = submit(open(), both, /*read_only=*/true);
  ASSERT_EQ(shards_[2].reads.size(), 1U);
  ASSERT_EQ(shards_[3].reads.size(), 1U);
  shards_[3].reads[0]->complete(base::ByteView(wrong_shard()));
  shards_[2].reads[0]->complete(base::ByteView(text("A")));
  run();
  EXPECT_EQ(call.completions, 0);
  router_->set_map(map_of({{.shard = 2, .lower = ""}, {.shard = 4, .lower = "m"}}));
  run();
  ASSERT_EQ(shards_[4].reads.size(), 1U);
  EXPECT_EQ(shards_[2].reads.size(), 1U) << "has answered";
  shards_[4].reads[0]->complete(base::ByteView(text("X")));
  EXPECT_EQ(call.text, text("X") + text("A"));
  EXPECT_EQ(router_->status().bytes_in_flight, 0U);
}

// One shard returned its part and then received the keys; the other has not answered. A later read
// of the same keys that completes meanwhile must not show an older state than the first.
TEST_F(ClusterRouterTest, AReadThatOvertookAReturnedPartIsRepeatedAfterIt) {
  for (const std::uint64_t shard : {2U, 3U}) {
    shards_[shard].answer_reads = false;
  }
  Session& session = open();
  const std::string both =
      command_of({{.code = codec::OpCode::get, .keyspace = kRange, .key = "x"},
                  {.code = codec::OpCode::get, .keyspace = kRange, .key = "a"}});
  TestCall& first = submit(session, both, /*read_only=*/true);
  TestCall& second = submit(session, get("x"), /*read_only=*/true);
  ASSERT_EQ(shards_[3].reads.size(), 2U);
  shards_[3].reads[0]->complete(base::ByteView(wrong_shard()));
  shards_[3].reads[1]->complete(base::ByteView(text("X")));
  EXPECT_EQ(second.completions, 0);
  shards_[2].reads[0]->complete(base::ByteView(text("A")));
  run(Duration::milliseconds(50));
  ASSERT_EQ(shards_[3].reads.size(), 4U);
  shards_[3].reads[2]->complete(base::ByteView(text("Y")));
  shards_[3].reads[3]->complete(base::ByteView(text("Z")));
  EXPECT_EQ(first.text, text("Y") + text("A"));
  EXPECT_EQ(second.text, text("Z"));
}

// The write was returned, and that shard answered the later read without it.
TEST_F(ClusterRouterTest, AReadThatOvertookAReturnedWriteIsRepeatedAfterIt) {
  for (const std::uint64_t shard : {2U, 3U}) {
    shards_[shard].answer_reads = false;
  }
  Session& session = open();
  TestCall& write = submit(session, set("x"));
  const std::string both =
      command_of({{.code = codec::OpCode::get, .keyspace = kRange, .key = "x"},
                  {.code = codec::OpCode::get, .keyspace = kRange, .key = "a"}});
  TestCall& read = submit(session, both, /*read_only=*/true);
  register_at(3);
  answer(3, 1, wrong_shard());
  run();
  ASSERT_EQ(shards_[2].reads.size(), 1U);
  ASSERT_EQ(shards_[3].reads.size(), 1U);
  shards_[3].reads[0]->complete(base::ByteView(text("X")));
  shards_[2].reads[0]->complete(base::ByteView(wrong_shard()));
  run(Duration::milliseconds(50));
  ASSERT_EQ(given(3).size(), 2U);
  answer(3, 2, "done");
  EXPECT_EQ(write.text, "done");
  run(Duration::milliseconds(50));
  ASSERT_EQ(shards_[2].reads.size(), 2U);
  ASSERT_EQ(shards_[3].reads.size(), 2U);
  shards_[2].reads[1]->complete(base::ByteView(text("A")));
  shards_[3].reads[1]->complete(base::ByteView(text("v")));
  EXPECT_EQ(read.text, text("v") + text("A"));
}

TEST_F(ClusterRouterTest, TheFirstErrorOfSeveralShardsIsTheAnswer) {
  for (const std::uint64_t shard : {2U, 3U}) {
    shards_[shard].answer_reads = false;
  }
  const std::string both =
      command_of({{.code = codec::OpCode::get, .keyspace = kRange, .key = "x"},
                  {.code = codec::OpCode::get, .keyspace = kRange, .key = "a"}});
  TestCall& call = submit(open(), both, /*read_only=*/true);
  shards_[3].reads[0]->complete(base::fail(ErrorCode::io_error));
  EXPECT_EQ(call.completions, 0);
  shards_[2].reads[0]->complete(base::fail(ErrorCode::corruption));
  EXPECT_EQ(call.code, ErrorCode::io_error);
}

TEST_F(ClusterRouterTest, AWriteOverSeveralShardsIsRefusedBeforeAnythingIsDone) {
  const std::string both =
      command_of({{.code = codec::OpCode::set, .keyspace = kRange, .key = "x", .value = "v"},
                  {.code = codec::OpCode::set, .keyspace = kRange, .key = "a", .value = "v"}});
  EXPECT_EQ(submit(open(), both).code, ErrorCode::invalid_argument);
  run(Duration::seconds(1));
  EXPECT_TRUE(shards_[2].registered.empty());
}

// Some keys are already deleted, so a definite error would be wrong.
TEST_F(ClusterRouterTest, AFlushThatReachedSomeShardsOnlyIsUnknown) {
  TestCall& flush =
      submit(open(), command_of({{.code = codec::OpCode::flush_keyspace, .keyspace = kRange}}));
  register_at(2);
  register_at(3);
  std::string done;
  codec::ResultWriter writer(done);
  writer.ok();
  writer.array(2);
  writer.bytes("m");
  writer.integer(0);
  answer(2, 1, done);
  answer(3, 1, wrong_shard());
  run(Duration::milliseconds(1));
  shards_[3].refuse = ErrorCode::disk_full;
  run(Duration::seconds(5));
  ASSERT_EQ(flush.completions, 1);
  EXPECT_EQ(flush.code, ErrorCode::unknown_outcome);
  EXPECT_EQ(given(2).size(), 1U) << "once";
}

TEST_F(ClusterRouterTest, ARequestForAShardThatIsNotHereIsAnsweredAtOnce) {
  std::string reads;
  begin_reads(reads);
  add_read(reads, 5, get("a"));
  ASSERT_TRUE(router_->on_frame(model::NodeId(2), peer::FrameType::forward_request,
                                model::ShardId(9), reads));
  ASSERT_EQ(transport_.frames.size(), 1U);
  base::Reader in(transport_.frames[0].second);
  ReplyRecord record;
  ASSERT_TRUE(next_reply(in, record).value_or(false));
  EXPECT_EQ(record.kind, ReplyKind::read_result);
  EXPECT_EQ(record.number, 5U);
  EXPECT_EQ(error_from(record.error).code, ErrorCode::not_leader);
}

TEST_F(ClusterRouterTest, AShardThatNobodyUsesForLongIsForgotten) {
  TestCall& write = submit(open(), set("x"));
  register_at(3);
  answer(3, 1, "done");
  ASSERT_EQ(write.completions, 1);
  const std::size_t registrations = shards_[3].registered.size();
  run(Duration::seconds(601));
  submit(open(), set("x"));
  run();
  EXPECT_EQ(shards_[3].registered.size(), registrations + 1) << "a router of its own again";
}

}  // namespace
}  // namespace ostraka::router::testing
