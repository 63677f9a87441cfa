// Tests of the driver's reads with a scripted protocol.
#include "replication/replica/testing/driver_world_test.h"

#include <gtest/gtest.h>

#include <variant>

namespace ostraka::replica::testing {
namespace {

using protocol::Effects;
using protocol::EventBody;

TEST(DriverReads, LeaseReadWaitsForTheCommitIndexAtItsArrival) {
  DriverWorld world;
  world.lead();
  world.register_session();
  world.protocol->lease = true;
  ASSERT_TRUE(world.submit(1, set_command("k", "new")).has_value());
  world.run();
  // A quorum of other replicas has the entry: it is committed, but not yet durable here.
  world.protocol->status_now.commit = world.last;
  TestRead read;
  read.command = base::Buffer::take(get_command("k"));
  world.replica->read(read);
  EXPECT_FALSE(read.done);
  world.log.complete(1);
  world.run();
  ASSERT_TRUE(read.done);
  EXPECT_NE(read.value.find("new"), std::string::npos);
  EXPECT_EQ(world.replica->counters().lease_reads, 1U);
}

TEST(DriverReads, WithoutALeaseOneBarrierServesATurn) {
  DriverWorld world;
  world.lead();
  world.register_session();
  TestRead first;
  TestRead second;
  first.command = second.command = base::Buffer::take(get_command("k"));
  world.replica->read(first);
  world.replica->read(second);
  world.run();
  const auto barriers = world.protocol->seen<protocol::ReadBarrier>();
  ASSERT_EQ(barriers.size(), 1U);
  EXPECT_FALSE(first.done);
  const protocol::RequestId id = barriers[0].id;
  world.protocol->on_step = [id, &world](const EventBody&, Effects& effects) {
    effects.reads.push_back({id, world.replica->applied()});
  };
  world.replica->campaign();
  EXPECT_TRUE(first.done);
  EXPECT_TRUE(second.done);
}

// A leader without a lease has answered a read after a barrier, and the answer was dropped.
class RepeatedRead : public ::testing::Test {
 protected:
  RepeatedRead() {
    world_.lead();
    world_.register_session();
    world_.protocol->status_now.term = model::Term(1);
    world_.protocol->on_step = [this](const EventBody& body, Effects& effects) {
      if (const auto* barrier = std::get_if<protocol::ReadBarrier>(&body)) {
        effects.reads.push_back({barrier->id, world_.replica->applied()});
      }
    };
    read_.command = base::Buffer::take(get_command("k"));
    EXPECT_EQ(barriers_for_read(/*is_repeated=*/false), 1U);
  }

  std::size_t barriers_for_read(bool is_repeated) {
    world_.protocol->events.clear();
    read_.done = false;
    read_.is_repeated = is_repeated;
    world_.replica->read(read_);
    world_.run();
    EXPECT_TRUE(read_.done && !read_.error.has_value());
    return world_.protocol->seen<protocol::ReadBarrier>().size();
  }

  TestRead read_;
  DriverWorld world_;
};

TEST_F(RepeatedRead, NeedsNoSecondBarrier) {
  EXPECT_EQ(barriers_for_read(/*is_repeated=*/true), 0U);
  EXPECT_EQ(barriers_for_read(/*is_repeated=*/true), 0U);
}

// Another leader may have answered the connection's earlier read in between.
TEST_F(RepeatedRead, NeedsABarrierInALaterTerm) {
  world_.protocol->status_now.term = model::Term(3);
  EXPECT_EQ(barriers_for_read(/*is_repeated=*/true), 1U);
}

TEST_F(RepeatedRead, NeverUsesTheBarrierOfAnEarlierRequest) {
  EXPECT_EQ(barriers_for_read(/*is_repeated=*/false), 1U);
  world_.protocol->lease = true;
  EXPECT_EQ(barriers_for_read(/*is_repeated=*/false), 0U);
  world_.protocol->lease = false;
  EXPECT_EQ(barriers_for_read(/*is_repeated=*/true), 1U);
}

TEST(DriverReads, ACancelledReadIsNeverCompleted) {
  DriverWorld world;
  world.lead();
  {
    TestRead read;
    read.command = base::Buffer::take(get_command("k"));
    world.replica->read(read);
    world.run();
    world.replica->cancel_read(read);
  }
  const protocol::RequestId id = world.protocol->seen<protocol::ReadBarrier>().at(0).id;
  world.protocol->on_step = [id](const EventBody&, Effects& effects) {
    effects.failed.push_back({id, base::ErrorCode::no_quorum, {}});
  };
  world.replica->campaign();
}

TEST(DriverReads, AFollowerRefusesLinearizableReadsAndServesStaleOnes) {
  DriverWorld world;
  world.lead();
  world.replica->step_down();
  TestRead read;
  read.command = base::Buffer::take(get_command("k"));
  world.replica->read(read);
  ASSERT_TRUE(read.error.has_value());
  EXPECT_EQ(read.error->code, base::ErrorCode::not_leader);
  TestRead stale;
  stale.command = read.command;
  stale.kind = ReadKind::stale;
  world.replica->read(stale);
  EXPECT_TRUE(stale.done);
  EXPECT_FALSE(stale.error.has_value());
}

}  // namespace
}  // namespace ostraka::replica::testing
