// Tests the latency of reads after READONLY, in simulated time.
#include "node/tests/fixtures/redis_world_test.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::node::testing {
namespace {

class FollowerReads : public RedisWorldTest {
 protected:
  // The time until the reply "1", rounded up to the simulation's 5 ms step.
  std::int64_t milliseconds_of(std::size_t client, const std::string& line) {
    const base::Instant began = scheduler_.now();
    EXPECT_EQ(say(client, line), "1");
    return (scheduler_.now() - began).as_milliseconds();
  }
};

TEST_F(FollowerReads, TakeOneRoundTripOnASlowLinkAndAreThenLocal) {
  const std::size_t follower = (*leader() + 1) % 3;
  const std::string& near = machines_[*leader()]->name;
  const std::string& far = machines_[follower]->name;
  ASSERT_EQ(pipeline(follower, {"SELECT 0", "SET k 1", "READONLY 2000"}), Lines(3, "OK"));
  fabric_.slow(near, far, Duration::milliseconds(60));
  fabric_.slow(far, near, Duration::milliseconds(60));
  EXPECT_LE(milliseconds_of(follower, "GET k"), 130);
  EXPECT_LE(milliseconds_of(follower, "GET k"), 5);

  ASSERT_EQ(pipeline(follower, {"OSTRAKA.SESSION BY TOKEN", "SET k 1"}), Lines(2, "OK"));
  // The follower may have to wait for the heartbeat that carries the write's commit.
  EXPECT_LE(milliseconds_of(follower, "GET k"), 180) << "a session that has just written";
  EXPECT_LE(milliseconds_of(follower, "GET k"), 5);
}

TEST_F(FollowerReads, GoToTheLeaderAtOnceFromANodeWithoutAReplica) {
  create(R"("name":"one","database":21,"replicas":1,"shards":1)");
  for (std::size_t client = 0; client < 3; ++client) {
    ASSERT_TRUE(run_until([&] { return say(client, "SELECT 21") == "OK"; }));
    ASSERT_EQ(say(client, "SET k 1"), "OK");
    for (const char* mode : {"READONLY", "READONLY ANY"}) {
      ASSERT_EQ(say(client, mode), "OK");
      EXPECT_LE(milliseconds_of(client, "GET k"), 5) << mode << " at node " << client;
    }
  }
}

}  // namespace
}  // namespace ostraka::node::testing
