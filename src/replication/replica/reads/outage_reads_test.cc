// Tests of reads after an outage, while the log time is still that of the last entry before it.
#include "codec/command/result_value.h"
#include "codec/txn/transaction.h"
#include "replication/replica/testing/driver_world_test.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <deque>
#include <string>

namespace ostraka::replica::testing {
namespace {

using base::Duration;
using codec::OpCode;
using codec::ValueKind;

constexpr model::KeyspaceId kSpace{1};
constexpr Duration kOutage = Duration::seconds(3600);

class OutageReads : public ::testing::Test {
 protected:
  // A jump of the wall clock leaves the replica as a replay of its log does: with an anchor at the
  // time of the last entry.
  OutageReads() {
    world.protocol->configuration_now.voters.push_back({kPeer, {}, "n2", "n2:1"});
    world.protocol->configuration_now.voters.push_back({kOther, {}, "n3", "n3:1"});
    world.lead();
    answer_clocks();
    world.register_session();
    world.protocol->lease = true;
    world.log.set_manual(false);
    set("ended", 60'000);
    set("lasts", 2 * kOutage.as_milliseconds());
    set("plain", 0);
    world.replica->step_down();
    world.clock().jump_wall(kOutage);
    world.run(Duration::seconds(3));
  }

  void set(base::ByteView key, std::int64_t ttl_ms) {
    const codec::Operation operation{.code = ttl_ms == 0 ? OpCode::set : OpCode::set_for,
                                     .keyspace = kSpace,
                                     .expiry_ms = ttl_ms,
                                     .key = key,
                                     .value = "v"};
    ASSERT_TRUE(world.submit(++serial, codec::command_of({&operation, 1})).has_value());
    world.run();
  }
  // Answers this replica's last request of that kind.
  void reply_to_last(ReadIndexReply reply, model::NodeId from) {
    for (auto asked = world.peers.requests.rbegin(); asked != world.peers.requests.rend();
         ++asked) {
      if (const auto request = decode_read_index_request(asked->second);
          request->kind == reply.kind) {
        reply.ticket = request->ticket;
        reply.ok = true;
        std::string body;
        encode(reply, body);
        world.replica->on_read_index_reply(from, body);
        return;
      }
    }
    ADD_FAILURE() << "nothing was asked";
  }
  void answer_clocks(Duration behind = {}) {
    ReadIndexReply reply;
    reply.kind = ReadIndexKind::clock;
    reply.wall = base::WallTime::from_milliseconds(world.executor().wall_now().as_milliseconds() -
                                                   behind.as_milliseconds());
    reply_to_last(reply, kPeer);
    reply_to_last(reply, kOther);
    world.run();
  }
  TestRead& ask(const codec::Operation& operation, ReadKind kind = ReadKind::linearizable) {
    TestRead& read = reads.emplace_back();
    read.command = base::Buffer::take(codec::command_of({&operation, 1}));
    read.kind = kind;
    world.replica->read(read);
    return read;
  }
  TestRead& get(base::ByteView key, ReadKind kind = ReadKind::linearizable) {
    return ask({.code = OpCode::get, .keyspace = kSpace, .key = key}, kind);
  }
  TestRead& get_as_follower(base::ByteView key) {
    world.run();
    TestRead& read = get(key, ReadKind::bounded_staleness);
    ReadIndexReply reply;
    reply.index = world.last;
    reply_to_last(reply, kPeer);
    return read;
  }
  // "waits", an error's name, "nil", or the first value.
  static std::string outcome(const TestRead& read) {
    if (!read.done || read.error.has_value()) {
      return read.done ? std::string(base::name_of(read.error->code)) : "waits";
    }
    codec::ResultValue value;
    EXPECT_TRUE(codec::ResultReader(read.value).take(value));
    if (value.kind == ValueKind::nil) {
      return "nil";
    }
    return value.kind == ValueKind::bytes ? std::string(value.bytes)
                                          : std::to_string(value.integer);
  }

  std::deque<TestRead> reads;  // outlive the replica
  DriverWorld world;
  std::uint64_t serial = 0;
};

TEST_F(OutageReads, AReadOfAKeyWithATtlWaitsUntilTheClocksAreCompared) {
  world.replica->campaign();
  const TestRead& ended = get("ended");
  const TestRead& lasts = get("lasts");
  world.run(Duration::seconds(2));
  EXPECT_EQ(outcome(ended), "waits");
  EXPECT_EQ(outcome(lasts), "waits");
  answer_clocks();
  EXPECT_EQ(outcome(ended), "nil");
  EXPECT_EQ(outcome(lasts), "v");
}

TEST_F(OutageReads, SoDoScansCountsDryRunsAndTheTime) {
  world.replica->campaign();
  const TestRead& scan = ask({.code = OpCode::scan, .keyspace = kSpace, .number = 100});
  const TestRead& count = ask({.code = OpCode::count, .keyspace = kSpace});
  const TestRead& time = ask({.code = OpCode::log_time});
  const std::string inner = get_command("ended");
  const TestRead& view =
      ask({.code = OpCode::view, .keyspace = kSpace, .key = "ended", .value = inner});
  for (const TestRead& read : reads) {
    EXPECT_EQ(outcome(read), "waits");
  }
  const std::int64_t wall = world.executor().wall_now().as_milliseconds();
  answer_clocks();
  EXPECT_NE(scan.value.find("plain"), std::string::npos);
  EXPECT_EQ(scan.value.find("ended"), std::string::npos);
  EXPECT_EQ(outcome(count), "2");
  EXPECT_EQ(outcome(time), std::to_string(wall));
  EXPECT_TRUE(view.done && view.value.ends_with(static_cast<char>(ValueKind::nil)));
}

TEST_F(OutageReads, ReadsThatNeedNoTimeDoNotWait) {
  world.replica->campaign();
  get("ended");
  EXPECT_EQ(outcome(get("plain")), "v");
  EXPECT_EQ(outcome(get("absent")), "nil");
  EXPECT_EQ(outcome(get("ended", ReadKind::stale)), "v");
}

TEST_F(OutageReads, ABoundedReadWaitsOnlyForAKeyThatHasExpiredByTheLocalClock) {
  world.replica->campaign();
  EXPECT_EQ(outcome(get("lasts", ReadKind::bounded_staleness)), "v");
  const TestRead& ended = get("ended", ReadKind::bounded_staleness);
  world.run();
  EXPECT_EQ(outcome(ended), "waits");
  answer_clocks();
  EXPECT_EQ(outcome(ended), "nil");
}

TEST_F(OutageReads, TheLeadersOwnClockExpiresNothing) {
  world.replica->campaign();
  const TestRead& ended = get("ended");
  const TestRead& bounded = get("ended", ReadKind::bounded_staleness);
  answer_clocks(kOutage);
  EXPECT_EQ(outcome(ended), "v");
  EXPECT_EQ(outcome(bounded), "v");
}

TEST_F(OutageReads, AWaitingReadCanBeCancelledRedirectedAndStopped) {
  world.replica->campaign();
  TestRead& cancelled = get("ended");
  const TestRead& redirected = get("ended");
  world.replica->cancel_read(cancelled);
  world.replica->step_down();
  EXPECT_EQ(outcome(cancelled), "waits");
  EXPECT_EQ(outcome(redirected), "not_leader");
  world.replica->campaign();
  const TestRead& stopped = get("ended");
  world.replica->stop();
  EXPECT_TRUE(stopped.error.has_value());
}

TEST_F(OutageReads, AFollowerLeavesTheKeyToTheLeader) {
  EXPECT_EQ(outcome(get_as_follower("ended")), "too_stale");
  EXPECT_EQ(outcome(get_as_follower("lasts")), "v");
  EXPECT_EQ(outcome(get_as_follower("plain")), "v");
  EXPECT_EQ(outcome(get("ended", ReadKind::stale)), "v");
}

TEST_F(OutageReads, SoDoesTheTailOfAChain) {
  world.protocol->tail_lease = true;
  EXPECT_EQ(outcome(get("ended")), "too_stale");
  EXPECT_EQ(outcome(get("lasts")), "v");
}

TEST_F(OutageReads, ANewEntryOverrulesAFollowersFastClock) {
  EXPECT_EQ(outcome(get_as_follower("ended")), "too_stale");
  world.replica->campaign();
  answer_clocks(kOutage);
  set("other", 0);
  world.replica->step_down();
  EXPECT_EQ(outcome(get_as_follower("ended")), "v");
}

}  // namespace
}  // namespace ostraka::replica::testing
