// Tests leaderless writes with a paused coordinator, a full disk, or an expired value.
#include "node/tests/fixtures/leaderless_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::node::testing {
namespace {

using ::testing::AnyOf;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class LeaderlessFaults : public LeaderlessWorldTest {
 protected:
  struct Route {
    std::string key;
    std::size_t coordinator = 0;
  };

  // A key that the first node does not own, and the owner that it forwards writes to.
  Route forwarded_key() {
    for (int i = 0; i < 100; ++i) {
      const std::string key = "key" + std::to_string(i);
      const std::size_t coordinator = coordinator_of(key);
      if (coordinator != 0) {
        return {.key = key, .coordinator = coordinator};
      }
    }
    ADD_FAILURE() << "the first node owns every key";
    return {};
  }
  void fill_disk(std::size_t index) {
    machines_[index]->disk->set_capacity(machines_[index]->disk->used_bytes());
    ASSERT_TRUE(run_until([&] { return machines_[index]->node->store()->is_out_of_space(); }));
  }

 private:
  std::size_t coordinator_of(const std::string& key) {
    std::vector<std::uint64_t> before;
    before.reserve(clients_.size());
    for (std::size_t i = 0; i < clients_.size(); ++i) {
      before.push_back(service(i).status().counters.writes);
    }
    EXPECT_EQ(say(0, "SET " + key + " 0"), "OK");
    std::size_t index = 0;
    while (index + 1 < before.size() && service(index).status().counters.writes == before[index]) {
      ++index;
    }
    return index;
  }
};

// The pause starts at every stage of the write, from before its arrival to after its reply.
TEST_F(LeaderlessFaults, AWriteAtAPausedOwnerNeverReplacesTheClientsNextWrite) {
  begin(5);
  const Route route = forwarded_key();
  for (std::int64_t delay_us = 0; delay_us <= 1'200; delay_us += 150) {
    SCOPED_TRACE(delay_us);
    send(0, {"SET " + route.key + " first"});
    wait(Duration::microseconds(delay_us));
    scheduler_.pause(machines_[route.coordinator]->executor->owner(),
                     scheduler_.now() + Duration::seconds(3));
    EXPECT_THAT(answers(0, 1), ElementsAre(AnyOf("OK", StartsWith("-UNKNOWN"))));
    ASSERT_EQ(say(0, "SET " + route.key + " second"), "OK");
    wait(Duration::seconds(4));
    EXPECT_THAT(say(0, "OSTRAKA.GET " + route.key), HasSubstr("second"));
    EXPECT_EQ(say(0, "GET " + route.key), "second");
  }
}

TEST_F(LeaderlessFaults, AForwardedReadEndsOverLongLinks) {
  begin(5, R"(,"read_quorum":2,"write_quorum":2)");
  const Route route = forwarded_key();
  for (const auto& from : machines_) {
    for (const auto& to : machines_) {
      fabric_.slow(from->name, to->name, Duration::milliseconds(from == to ? 0 : 150));
    }
  }
  EXPECT_EQ(say(0, "GET " + route.key), "0");
}

TEST_F(LeaderlessFaults, AnIncrementThatIsForwardedAgainCountsOnce) {
  begin(5);
  const Route route = forwarded_key();
  scheduler_.pause(machines_[route.coordinator]->executor->owner(),
                   scheduler_.now() + Duration::seconds(3));
  EXPECT_EQ(say(0, "INCR " + route.key), "1");
  wait(Duration::seconds(4));
  ASSERT_TRUE(converges());
  EXPECT_EQ(say(0, "GET " + route.key), "1");
}

// The previous release does not know these messages, and would execute the write without a lease.
TEST_F(LeaderlessFaults, BeforeClusterVersionFourAForwardedWriteIsNeverSentAgain) {
  for (std::size_t i = 0; i < 3; ++i) {
    Options options = member();
    options.version_known = model::ClusterVersion(3);
    start(i, std::move(options));
  }
  create(R"("name":"carts","database":23,"replication":"leaderless","replicas":2)");
  for (std::size_t i = 0; i < 3; ++i) {
    client_of(i);
  }
  const Route route = forwarded_key();
  scheduler_.pause(machines_[route.coordinator]->executor->owner(),
                   scheduler_.now() + Duration::seconds(3));
  EXPECT_THAT(say(0, "INCR " + route.key), StartsWith("-UNKNOWN"));
  wait(Duration::seconds(4));
  EXPECT_THAT(say(0, "GET " + route.key), AnyOf("0", "1"));
}

TEST_F(LeaderlessFaults, OneFullDiskDoesNotFailWritesThroughOtherNodes) {
  begin(4);
  fill_disk(3);
  for (std::size_t client = 0; client < 3; ++client) {
    EXPECT_THAT(pipeline(client, numbered("INCR", 0, 60)), Each(std::to_string(client + 1)));
  }
}

TEST_F(LeaderlessFaults, AFallbackReplicaReplacesTheOnlyOwnerWhenItsDiskIsFull) {
  begin(4, R"(,"replicas":1)");
  fill_disk(3);
  EXPECT_THAT(pipeline(0, numbered("SET", 0, 30, " v")), Each("OK"));
  ASSERT_EQ(say(0, "OSTRAKA.CONSISTENCY quorum"), "OK");
  const Lines strict = pipeline(0, numbered("SET", 0, 30, " w"));
  EXPECT_THAT(strict, Each(AnyOf("OK", StartsWith("-DISKFULL"))));
  EXPECT_THAT(strict, ::testing::Contains(StartsWith("-DISKFULL")));
}

TEST_F(LeaderlessFaults, WritesThatMissedAnExpiredValueDoNotBringItBack) {
  begin(4);
  ASSERT_THAT(pipeline(0, numbered("SET", 0, 20, " secret EX 2")), Each("OK"));
  ASSERT_THAT(pipeline(0, numbered("INCRBY", 20, 40, " 100")), Each("100"));
  ASSERT_THAT(pipeline(0, numbered("EXPIRE", 20, 40, " 2")), Each("1"));
  isolate(3);
  wait(Duration::seconds(7));
  ASSERT_EQ(say(3, "OSTRAKA.CONSISTENCY one"), "OK");
  ASSERT_THAT(pipeline(3, numbered("SET", 0, 40, " fresh")), Each("OK"));
  ASSERT_THAT(pipeline(3, numbered("DEL", 0, 40)), Each("1"));
  fabric_.heal_all();
  ASSERT_TRUE(converges());
  EXPECT_THAT(pipeline(0, numbered("GET", 0, 20)), Each(""));
  EXPECT_THAT(pipeline(0, numbered("INCR", 20, 40)), Each("1"));
}

}  // namespace
}  // namespace ostraka::node::testing
