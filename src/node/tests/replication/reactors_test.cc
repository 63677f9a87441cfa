// Nodes whose keyspace shards run on further reactors.
#include "node/tests/fixtures/keyspaces_world_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::node::testing {
namespace {

class ShardsOnReactors : public KeyspacesTest {
 protected:
  static constexpr std::uint32_t kDatabase = 18;
  static constexpr int kKeys = 30;

  void SetUp() override {
    for (const std::unique_ptr<Machine>& machine : machines_) {
      machine->reactor_count = 4;
    }
    start_cluster();
    create(std::string(kSessions) + R"(,"shards":6)");
    wait_for_leaders();
    fill(kDatabase, kKeys);
  }

  void wait_for_leaders() {
    ASSERT_TRUE(run_until([this] { return led(0) + led(1) + led(2) == 6; }));
  }
  std::vector<std::size_t> replicas_by_reactor(std::size_t index) {
    return machines_[index]->node->store()->status().replicas_by_reactor;
  }
  std::unique_ptr<IncrementCall> begin_exists(router::Session& session, const std::string& key) {
    Machine& machine = *machines_[0];
    codec::CommandBuilder builder;
    builder.add(
        {.code = codec::OpCode::exists,
         .keyspace =
             machine.node->router()->database(kDatabase).value_or(router::Database()).keyspace,
         .key = key});
    auto call = std::make_unique<IncrementCall>();
    call->command = base::Buffer::take(builder.take());
    call->read_only = true;
    call->deadline = machine.executor->now() + Duration::seconds(5);
    session.submit(*call);
    return call;
  }
  void expect_exists(const std::string& key) {
    const auto session = machines_[0]->node->router()->open_session();
    const auto call = begin_exists(*session, key);
    ASSERT_TRUE(run_until([&call] { return call->done; }));
    EXPECT_EQ(call->number, 1) << key;
  }
};

TEST_F(ShardsOnReactors, AreSpreadEvenlyAndTheMetaShardStaysOnTheMainReactor) {
  EXPECT_EQ(replicas_by_reactor(0), (std::vector<std::size_t>{1, 2, 2, 2}));
}

TEST_F(ShardsOnReactors, ServeCommandsWithoutStoppingAReactor) {
  const auto stops_in_half_a_second = [this](int commands) {
    const std::uint64_t before = machines_[0]->reactors->stops();
    const base::Instant end = scheduler_.now() + Duration::milliseconds(500);
    for (int i = 0; i < commands; ++i) {
      EXPECT_TRUE(add(0, kDatabase, "key" + std::to_string(i % kKeys), 0).has_value());
      expect_exists("key" + std::to_string(i % kKeys));
    }
    scheduler_.run_until(std::max(end, scheduler_.now()));
    return machines_[0]->reactors->stops() - before;
  };
  static_cast<void>(stops_in_half_a_second(kKeys));  // a shard's first command reads its bounds
  const std::uint64_t periodic = stops_in_half_a_second(0);
  EXPECT_LT(stops_in_half_a_second(40), periodic + 10);
}

TEST_F(ShardsOnReactors, KeepTheirDataWhenTheNumberOfReactorsChanges) {
  for (const std::size_t count : {1U, 2U, 8U}) {
    for (std::size_t i = 0; i < 3; ++i) {
      machines_[i]->crash();
      machines_[i]->reactor_count = count;
      start(i, member());
    }
    wait_for_leaders();
    expect_filled(0, kDatabase, kKeys);
    EXPECT_EQ(replicas_by_reactor(0).size(), count);
  }
}

// The number of a cancelled read must not bring its result to a later read.
TEST_F(ShardsOnReactors, DoNotAnswerTheReadsOfAClosedSession) {
  for (int i = 0; i < kKeys; ++i) {
    auto session = machines_[0]->node->router()->open_session();
    const auto abandoned = begin_exists(*session, "absent" + std::to_string(i));
    session.reset();
    EXPECT_FALSE(abandoned->ok);
    expect_exists("key" + std::to_string(i));
  }
}

}  // namespace
}  // namespace ostraka::node::testing
