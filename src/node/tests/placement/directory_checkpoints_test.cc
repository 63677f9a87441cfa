// Tests that a node restarted while the meta shard has no quorum still routes to the other shards.
#include "node/tests/fixtures/keyspaces_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace ostraka::node::testing {
namespace {

// Database 17 has one replica, on n1.
class RestartWithoutQuorum : public KeyspacesTest {
 protected:
  void SetUp() override {
    start_cluster();
    wait(1);
    for (const std::string name : {"n2", "n3"}) {
      ASSERT_THAT(post(0, "node/change", R"({"draining":true,"name":")" + name + "\"}"),
                  ::testing::HasSubstr(" 200 "));
    }
    create(R"("name":"o","database":17,"partition":"range","replicas":1)");
    wait(1);
    fill(17, 10);
  }
  void wait(int seconds) { scheduler_.run_until(scheduler_.now() + Duration::seconds(seconds)); }

  void expect_served_by_n1_alone() {
    for (std::size_t i = 0; i < 3; ++i) {
      machines_[i]->crash();
    }
    start(0, member());
    ASSERT_TRUE(run_until([this] { return add(0, 17, "key9", 0).has_value(); }));
    expect_filled(0, 17, 10);
  }
};

TEST_F(RestartWithoutQuorum, ServesAKeyspaceThatWasJustCreated) { expect_served_by_n1_alone(); }

TEST_F(RestartWithoutQuorum, ServesAShardThatWasSplitOff) {
  ASSERT_THAT(post(0, "shard/split", R"({"shard":2,"at":"key5"})"), ::testing::HasSubstr(" 200 "));
  wait(6);
  ASSERT_EQ(pieces(0).size(), 2U);
  expect_served_by_n1_alone();
}

}  // namespace
}  // namespace ostraka::node::testing
