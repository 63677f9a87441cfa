// Tests of the driver's reads with a scripted protocol.
#include "replica/testing/driver_world_test.h"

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
