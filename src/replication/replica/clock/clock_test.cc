// Tests of how a new leader confirms the log time.
#include "replication/replica/reads/read_index_frame.h"
#include "replication/replica/testing/driver_world_test.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::replica::testing {
namespace {

class ClockTest : public ::testing::Test {
 protected:
  ClockTest() {
    world.protocol->configuration_now.voters.push_back({kPeer, {}, "n2", "n2:1"});
    world.protocol->configuration_now.voters.push_back({kOther, {}, "n3", "n3:1"});
    world.lead();
  }
  // `from` answers the latest probe, or an earlier one, with a clock that is `behind` this node's.
  void answer(model::NodeId from, base::Duration behind) {
    answer(from, behind, world.peers.requests.size() - 1);
  }
  void answer(model::NodeId from, base::Duration behind, std::size_t question) {
    const auto request = decode_read_index_request(world.peers.requests.at(question).second);
    ASSERT_TRUE(request.has_value());
    ASSERT_EQ(request->kind, ReadIndexKind::clock);
    ReadIndexReply reply;
    reply.kind = ReadIndexKind::clock;
    reply.ticket = request->ticket;
    reply.ok = true;
    reply.wall = base::WallTime::from_milliseconds(wall() - behind.as_milliseconds());
    std::string body;
    encode(reply, body);
    world.replica->on_read_index_reply(from, body);
  }
  [[nodiscard]] std::int64_t wall() { return world.executor().wall_now().as_milliseconds(); }
  [[nodiscard]] bool is_settled() {
    const base::Status status = world.replica->register_session(world.session);
    return status.has_value() || status.error().code != base::ErrorCode::no_leader;
  }

  DriverWorld world;
};

constexpr base::Duration kSlow = base::Duration::seconds(5);

TEST_F(ClockTest, TheFirstAnswerThatAgreesDecidesIt) {
  EXPECT_FALSE(is_settled());
  answer(kOther, {});
  EXPECT_TRUE(is_settled());
}

// Otherwise the log time would start five seconds behind, and with the next reply step over the
// expiry times computed in between.
TEST_F(ClockTest, ASlowClockThatAnswersFirstWaitsForTheRest) {
  answer(kPeer, kSlow);
  EXPECT_FALSE(is_settled());
  answer(kOther, {});
  EXPECT_TRUE(is_settled());
  EXPECT_GE(world.replica->log_time_now().as_milliseconds(), wall() - 1);
}

// From the simulator's ttl_slow_clock, seed 263: the correct clock replied after the next probe.
TEST_F(ClockTest, ASlowClockThatIsTheOnlyOtherOneIsTakenWhenNoAnswerCanBeOnItsWay) {
  answer(kPeer, kSlow);
  world.run(base::Duration::milliseconds(250));
  EXPECT_FALSE(is_settled());
  world.run(base::Duration::milliseconds(100));
  EXPECT_TRUE(is_settled());
  EXPECT_LE(world.replica->log_time_now().as_milliseconds(),
            wall() - kSlow.as_milliseconds() + 1000);
}

// Probes repeat every few milliseconds, which is less than the round trip to another data centre.
TEST_F(ClockTest, AnAnswerMayTakeLongerThanTheNextQuestion) {
  const std::size_t first = world.peers.requests.size() - 1;
  world.run(base::Duration::milliseconds(300));
  ASSERT_GT(world.peers.requests.size(), first + 2);
  EXPECT_FALSE(is_settled());
  answer(kOther, {}, first);
  EXPECT_TRUE(is_settled());
}

// The same happens when a former leader's entry is applied while replies are outstanding.
TEST_F(ClockTest, ALeaderThatNeedsNoAnswerAnyMoreDoesNotWaitForEver) {
  answer(kOther, {});
  world.replica->step_down();
  world.clock().jump_wall(kSlow);
  world.replica->campaign();
  ASSERT_FALSE(is_settled());
  world.clock().jump_wall(base::Duration() - kSlow);
  world.run(base::Duration::milliseconds(100));
  EXPECT_TRUE(is_settled());
}

TEST_F(ClockTest, AnAnswerFromLongAgoDoesNotCount) {
  const std::size_t first = world.peers.requests.size() - 1;
  world.run(base::Duration::seconds(3));
  answer(kOther, {}, first);
  EXPECT_FALSE(is_settled());
}

// A voter's replies to monotonic clock probes, and their effect on its promises.
class PeerClockTest : public ::testing::Test {
 protected:
  PeerClockTest() {
    world.protocol->configuration_now.voters.push_back({kPeer, {}, "n2", "n2:1"});
    world.lead();
  }
  // The voter answers every probe for `time`, with a clock that runs at the given rate.
  void answer_for(base::Duration time, std::int64_t rate_per_mille) {
    for (const base::Instant end = now() + time; now() < end;) {
      world.run(base::Duration::milliseconds(1));
      for (const auto& [to, body] : std::exchange(world.peers.comparisons, {})) {
        const auto request = decode_read_index_request(body);
        ReadIndexReply reply;
        reply.kind = ReadIndexKind::monotonic_clock;
        reply.ticket = request->ticket;
        reply.ok = true;
        reply.clock =
            base::Instant::from_nanoseconds(now().as_nanoseconds() / 1000 * rate_per_mille);
        std::string frame;
        encode(reply, frame);
        world.replica->on_read_index_reply(to, frame);
      }
    }
  }
  // The request time of a promise, as the protocol sees it.
  base::Instant promise() {
    base::Instant seen;
    const auto before = std::exchange(
        world.protocol->on_step, [&seen](const protocol::EventBody& body, protocol::Effects&) {
          if (const auto* received = std::get_if<protocol::Received>(&body)) {
            seen = received->message->stamp;
          }
        });
    protocol::Message message;
    message.from = kPeer;
    message.to = kSelf;
    message.stamp = now();
    world.replica->on_message(message, {});
    world.protocol->on_step = before;
    return seen;
  }
  [[nodiscard]] base::Instant now() { return world.executor().now(); }

  DriverWorld world;
};

TEST_F(PeerClockTest, APromiseCountsWhenTheClocksRunAlike) {
  EXPECT_EQ(promise(), now()) << "of a program that does not tell its clock";
  answer_for(base::Duration::seconds(1), 1005);
  EXPECT_EQ(promise(), now());
  EXPECT_FALSE(world.replica->status().clocks.at(0).differs);
}

TEST_F(PeerClockTest, OfAVoterWhoseClockRunsAwayItDoesNot) {
  answer_for(base::Duration::seconds(1), 1050);
  EXPECT_EQ(promise(), base::Instant());
  const PeerClock clock = world.replica->status().clocks.at(0);
  EXPECT_TRUE(clock.differs);
  EXPECT_NEAR(static_cast<double>(clock.parts_per_million), 50'000, 5'000);
  answer_for(base::Duration::seconds(20), 1000);
  EXPECT_EQ(promise(), now());
}

// A lease read would return the state from before the suspension.
TEST_F(PeerClockTest, AfterTheMachineSleptReadsWaitForANewLease) {
  world.protocol->lease = true;
  world.run(base::Duration::seconds(1));
  const auto ask = [this](TestRead& read) {
    read.command = base::Buffer::take(get_command("k"));
    world.replica->read(read);
    return read.done;
  };
  TestRead before;
  EXPECT_TRUE(ask(before));
  world.clock().jump_wall(base::Duration::milliseconds(700));
  TestRead woken;
  EXPECT_FALSE(ask(woken));
  world.run(base::Duration::milliseconds(240));
  EXPECT_TRUE(world.protocol->seen<protocol::ReadBarrier>().empty());
  world.run(base::Duration::milliseconds(20));
  EXPECT_EQ(world.protocol->seen<protocol::ReadBarrier>().size(), 1U);
  TestRead later;
  EXPECT_TRUE(ask(later));
  world.replica->cancel_read(woken);
}

}  // namespace
}  // namespace ostraka::replica::testing
