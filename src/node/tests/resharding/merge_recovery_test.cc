// Tests the permanent loss of two of three replicas during a merge. Whenever the loss happens, the
// survivor continues with all keys.
#include "node/tests/fixtures/keyspaces_world_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <memory>
#include <string>

namespace ostraka::node::testing {
namespace {

constexpr model::ShardId kRight{3};
constexpr int kKeys = 10;

class MergeRecoveryTest : public KeyspacesTest {
 protected:
  static Options one_of_five() {
    Options options = KeyspacesTest::member();
    options.cluster.push_back({.name = "n4", .address = "n4:7"});
    options.cluster.push_back({.name = "n5", .address = "n5:7"});
    return options;
  }

  void wait(Duration time) {
    run_until([] { return false; }, time);
  }

  void insist(const std::string& path, const std::string& body) {
    std::string answer;
    const auto agreed = [&answer] { return answer.find(" 200 ") != std::string::npos; };
    ASSERT_TRUE(run_until([&] {
      answer = agreed() ? answer : post(0, path, body);
      return agreed();
    })) << answer;
  }

  // Both shards on the last three of five nodes.
  void begin() {
    for (std::size_t i = 0; i < 5; ++i) {
      start(i, one_of_five());
    }
    ASSERT_TRUE(run_until([this] {
      return leader().has_value() && replica(0)->cluster_version() >= model::kClusterVersionMerges;
    }));
    for (const char* name : {"n1", "n2"}) {
      insist("node/change", std::string(R"({"name":")") + name + R"(","draining":true})");
    }
    create(R"("name":"o","database":17,"partition":"range","split_at":["key5"])");
    ASSERT_TRUE(run_until([this] {
      return std::ranges::all_of(std::array{2U, 3U, 4U},
                                 [this](std::size_t i) { return pieces(i).size() == 2; }) &&
             std::ranges::all_of(machines_, [](const auto& machine) {
               return machine->node->router()->database(17).has_value();
             });
    }));
    fill(17, kKeys);
    wait(Duration::seconds(2));  // all replicas have caught up
  }

  bool is_frozen() {
    return std::ranges::any_of(std::array{2U, 3U, 4U}, [this](std::size_t i) {
      replica::Replica* right = machines_[i]->node->store()->find(kRight);
      return right != nullptr && right->leads() && right->state_machine().freeze().has_value();
    });
  }
};

TEST_F(MergeRecoveryTest, WhatIsLeftHasAllKeysWhicheverStepWasTheLast) {
  for (const int microseconds :
       {0, 100, 200, 300, 400, 600, 800, 1'200, 2'000, 60'000, 1'500'000}) {
    SCOPED_TRACE(microseconds);
    begin();
    if (HasFatalFailure()) {
      return;
    }
    insist("shard/merge", R"({"shard":2})");
    while (!is_frozen()) {
      scheduler_.run_until(scheduler_.now() + Duration::microseconds(20));
    }
    scheduler_.run_until(scheduler_.now() + Duration::microseconds(microseconds));
    machines_[3]->crash();
    machines_[4]->crash();
    wait(Duration::seconds(12));
    insist("shard/recover", R"({"recover":true})");
    EXPECT_TRUE(run_until(
        [this] { return add(0, 17, "key0", 0).has_value() && add(1, 17, "key9", 0).has_value(); },
        Duration::seconds(60)))
        << base::name_of(last_error_);
    expect_filled(2, 17, kKeys);
    EXPECT_EQ(add(0, 17, "key9", 5), kKeys + 5);
    for (const auto& each : machines_) {
      each->crash();
      each->disk = std::make_unique<sim_ports::SimDisk>();
    }
  }
}

}  // namespace
}  // namespace ostraka::node::testing
