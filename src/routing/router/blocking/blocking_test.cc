// Tests blocking commands on three nodes, with forwarding, lost connections and leader changes.
#include "codec/etcd/messages.h"
#include "routing/router/blocking/blocking_world_test.h"
#include "routing/router/blocking/revision_wait.h"
#include "routing/router/cluster_world_test.h"
#include "routing/router/forward/frames.h"

#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::router::testing {
namespace {

class Nodes;

// Delivers each frame in a separate turn, unless the link is partitioned.
class LinkedTransport final : public SilentTransport {
 public:
  LinkedTransport(Nodes& nodes, model::NodeId self) : nodes_(nodes), self_(self) {}
  bool send_frame(model::NodeId to, peer::Channel channel, peer::FrameType type,
                  model::ShardId shard, base::ByteView body) override;

 private:
  Nodes& nodes_;
  model::NodeId self_;
};

class TestWaiter final : public Waiter {
 public:
  void on_wakeup(std::size_t key) override { wakeups.push_back(key); }
  std::vector<std::size_t> wakeups;
};

class Nodes : public ::testing::Test {
 protected:
  static constexpr std::uint32_t kNodes = 3;
  struct Node {
    std::unique_ptr<LinkedTransport> transport;
    ScriptedShard shard;
    std::unique_ptr<NodeRouter> router;
  };

  explicit Nodes(bool is_etcd = false) : state_(is_etcd) {
    for (std::uint32_t i = 1; i <= kNodes; ++i) {
      Node& node = nodes_[i - 1];
      node.transport = std::make_unique<LinkedTransport>(*this, model::NodeId(i));
      node.shard.self = model::NodeId(i);
      node.shard.waited = &state_.machine();
      node.router = std::make_unique<NodeRouter>(
          executor_, node.shard, *node.transport,
          RouterOptions{
              .shard = kShard, .self = model::NodeId(i), .seed = i, .register_early = false});
    }
    lead(1);
  }

  NodeRouter& router(std::uint32_t node) { return *nodes_[node - 1].router; }
  void lead(std::uint32_t leader) {
    for (std::uint32_t i = 1; i <= kNodes; ++i) {
      nodes_[i - 1].shard.leader_id = model::NodeId(leader);
      router(i).on_leadership(kShard, i == leader, model::NodeId(leader));
    }
    leader_ = leader;
    run(Duration::milliseconds(60));
  }
  TestWaiter& wait(std::uint32_t node, const std::string& key) {
    TestWaiter& waiter = *waiters_.emplace_back(std::make_unique<TestWaiter>());
    waiter.wait_request = {.keyspace = kWaitKeyspace, .keys = {key}, .since = executor_.now()};
    router(node).wait(waiter);
    run();
    return waiter;
  }
  void push(const std::string& key) {
    state_.push(key);
    if (leader_ != 0) {
      router(leader_).on_awaited(kShard, state_.take_written());
    }
    run();
  }
  void run(Duration duration = Duration::milliseconds(5)) {
    scheduler_.run_until(scheduler_.now() + duration);
  }

  sim_ports::SimScheduler scheduler_;
  sim_ports::SimClock clock_;
  sim_ports::SimExecutor executor_{scheduler_, clock_, 1};
  WaitedState state_;
  std::vector<std::unique_ptr<TestWaiter>> waiters_;
  std::array<Node, kNodes> nodes_;
  std::uint32_t leader_ = 0;

 public:
  bool pass(model::NodeId from, model::NodeId to, peer::FrameType type, base::ByteView body) {
    if (cut_ == from || cut_ == to) {
      return false;
    }
    executor_.post([this, from, to, type, copy = std::string(body)] {
      router(to.value()).on_frame(from, type, kShard, copy);
    });
    return true;
  }
  // Breaks or restores the connections of one node.
  void cut(std::uint32_t node, bool broken) {
    cut_ = broken ? model::NodeId(node) : model::NodeId();
    for (std::uint32_t i = 1; i <= kNodes; ++i) {
      if (i != node && broken) {
        router(i).on_disconnected(model::NodeId(node));
        router(node).on_disconnected(model::NodeId(i));
      } else if (i != node) {
        router(i).on_connected(model::NodeId(node));
        router(node).on_connected(model::NodeId(i));
      }
    }
    run();
  }

 private:
  model::NodeId cut_;
};

bool LinkedTransport::send_frame(model::NodeId to, peer::Channel, peer::FrameType type,
                                 model::ShardId, base::ByteView body) {
  return nodes_.pass(self_, to, type, body);
}

using Turns = std::vector<std::size_t>;

class EtcdNodes : public Nodes {
 protected:
  EtcdNodes() : Nodes(/*is_etcd=*/true) {}

  TestWaiter& wait_beyond(std::uint32_t node, std::int64_t revision) {
    TestWaiter& waiter = *waiters_.emplace_back(std::make_unique<TestWaiter>());
    waiter.wait_request = revision_wait(kEtcdKeyspace, revision);
    router(node).wait(waiter);
    run();
    return waiter;
  }
  void write(etcd::CommandKind kind, const std::string& request) {
    state_.write_etcd(kind, request);
    router(leader_).on_awaited(kShard, state_.take_written());
    run();
  }
  void put() { write(etcd::CommandKind::put, etcd::encode(etcd::PutRequest{.key = "k"})); }
};

TEST_F(EtcdNodes, ANewRevisionWakesEveryNodeThatHasNotSeenIt) {
  const std::array<TestWaiter*, 3> waiters{&wait_beyond(1, 1), &wait_beyond(2, 1),
                                           &wait_beyond(3, 1)};
  TestWaiter& ahead = wait_beyond(2, 2);
  write(etcd::CommandKind::lease_grant, etcd::encode(etcd::LeaseGrantRequest{.ttl = 9, .id = 1}));
  EXPECT_EQ(waiters[1]->wakeups, Turns());
  put();
  for (const TestWaiter* waiter : waiters) {
    EXPECT_EQ(waiter->wakeups, Turns{0});
  }
  EXPECT_EQ(ahead.wakeups, Turns());
  EXPECT_EQ(wait_beyond(3, 1).wakeups, Turns{0});
}

TEST_F(EtcdNodes, ARevisionThatANodeMissedWakesItAfterALeaderChange) {
  TestWaiter& waiter = wait_beyond(3, 1);
  cut(3, true);
  put();
  lead(2);
  EXPECT_EQ(waiter.wakeups, Turns());
  cut(3, false);
  run(Duration::milliseconds(100));
  EXPECT_EQ(waiter.wakeups, Turns{0});
}

TEST_F(Nodes, WaitersOfAllNodesAreCalledInTheOrderOfTheirComing) {
  TestWaiter& second = wait(2, "k");
  TestWaiter& first = wait(1, "k");
  TestWaiter& third = wait(3, "k");
  push("k");
  EXPECT_EQ(second.wakeups, Turns{0});
  EXPECT_EQ(first.wakeups, Turns());
  push("k");
  EXPECT_EQ(first.wakeups, Turns{0});
  EXPECT_EQ(third.wakeups, Turns());
}

TEST_F(Nodes, AWaiterIsCalledWhileThePushIsOnItsWayToTheDisks) {
  TestWaiter& waiter = wait(2, "k");
  std::string frame;
  begin_commands(
      frame,
      {.session = model::SessionId(7), .first_serial = model::Serial(1), .acknowledged = {}});
  base::Writer(frame).bytes(push_of("k"));
  const auto forward = [&] {
    router(1).on_frame(model::NodeId(3), peer::FrameType::forward_request, kShard, frame);
    run();
  };
  nodes_[0].shard.refuse = ErrorCode::disk_full;
  forward();
  EXPECT_EQ(waiter.wakeups, Turns());
  nodes_[0].shard.refuse.reset();
  forward();
  EXPECT_EQ(waiter.wakeups, Turns{0});
}

TEST_F(Nodes, WhenTheNodeOfWhoWasCalledIsLostTheNextIsCalledThoughNothingElseHappens) {
  TestWaiter& lost = wait(2, "k");
  TestWaiter& next = wait(3, "k");
  push("k");
  ASSERT_EQ(lost.wakeups, Turns{0});
  ASSERT_EQ(next.wakeups, Turns());
  cut(2, true);
  EXPECT_EQ(next.wakeups, Turns{0});
}

TEST_F(Nodes, AWaiterHearsWhetherItIsCalledForAKeyOfAnotherType) {
  state_.set("string");
  push("list");
  for (const std::uint32_t node : {1U, 2U}) {
    const TestWaiter& refused = wait(node, "string");
    EXPECT_EQ(refused.wakeups, Turns{0});
    EXPECT_TRUE(refused.link.saw_wrong_type);
  }
  const TestWaiter& served = wait(2, "list");
  EXPECT_EQ(served.wakeups, Turns{0});
  EXPECT_FALSE(served.link.saw_wrong_type);
}

TEST_F(Nodes, WhatIsThereAlreadyIsTheTurnOfWhoComes) {
  push("k");
  EXPECT_EQ(wait(2, "k").wakeups, Turns{0});
  EXPECT_EQ(wait(3, "k").wakeups, Turns());
}

TEST_F(Nodes, WaitersThatCostNothingSendNothing) {
  wait(2, "k");
  run(Duration::seconds(1));
  const std::uint64_t before = scheduler_.steps();
  run(Duration::seconds(3600));
  EXPECT_LE(scheduler_.steps(), before + 1);
}

TEST_F(Nodes, TheOrderOutlivesTheLeader) {
  TestWaiter& first = wait(3, "k");
  TestWaiter& second = wait(2, "k");
  TestWaiter& gone = wait(1, "k");
  run(Duration::seconds(5));
  router(1).leave(gone);
  lead(2);
  push("k");
  EXPECT_EQ(first.wakeups, Turns{0});
  EXPECT_EQ(second.wakeups, Turns());
  router(3).leave(first);
  run();
  EXPECT_EQ(second.wakeups, Turns{0});
}

TEST_F(Nodes, WhatIsPushedWhileNobodyLeadsIsFoundByTheNextLeader) {
  TestWaiter& waiter = wait(3, "k");
  lead(0);
  push("k");
  EXPECT_EQ(waiter.wakeups, Turns());
  lead(3);
  EXPECT_EQ(waiter.wakeups, Turns{0});
}

TEST_F(Nodes, APartitionedWaiterLosesItsTurnAndReturnsToItsPosition) {
  TestWaiter& first = wait(2, "k");
  TestWaiter& second = wait(3, "k");
  cut(2, true);
  push("k");
  EXPECT_EQ(first.wakeups, Turns());
  EXPECT_EQ(second.wakeups, Turns{0});
  wait(3, "k");
  cut(2, false);
  state_.pop("k");
  router(3).leave(second);
  push("k");
  EXPECT_EQ(first.wakeups, Turns{0});
}

// A pending full sync is sent to the leader even if no waiter is left.
TEST_F(Nodes, WhoLeavesWhileTheLeaderIsInDoubtIsForgottenThere) {
  TestWaiter& gone = wait(2, "k");
  TestWaiter& next = wait(3, "k");
  router(2).on_leadership(kShard, false, model::NodeId(1));
  router(2).leave(gone);
  run();
  push("k");
  EXPECT_EQ(next.wakeups, Turns{0});
}

TEST_F(Nodes, WhoHasLeftIsNotCalled) {
  TestWaiter& gone = wait(2, "k");
  TestWaiter& next = wait(3, "k");
  router(2).leave(gone);
  push("k");
  EXPECT_EQ(gone.wakeups, Turns());
  EXPECT_EQ(next.wakeups, Turns{0});
  EXPECT_EQ(router(2).status().waiters, 0U);
}

// A waiter waits in the shard that the map names, and follows its keys.
TEST_F(ClusterRouterTest, AWaiterFollowsItsKeysToAnotherShard) {
  WaitedState state;
  shards_[2].waited = &state.machine();
  shards_[3].waited = &state.machine();
  router_->on_leadership(model::ShardId(2), true, kSelf);
  router_->on_leadership(model::ShardId(3), true, kSelf);
  TestWaiter waiter;
  waiter.wait_request = {.keyspace = kRange, .keys = {"g"}, .since = {}};
  router_->wait(waiter);
  run(Duration::milliseconds(60));
  EXPECT_EQ(waiter.link.shard, model::ShardId(2));
  router_->set_map(map_of({{.shard = 2, .lower = ""}, {.shard = 3, .lower = "f"}}));
  EXPECT_EQ(waiter.link.shard, model::ShardId(3));
  EXPECT_EQ(waiter.wakeups, Turns());
  router_->set_map(map_of({}));
  run();
  EXPECT_EQ(waiter.wakeups, Turns{0});  // its command will report the error
  router_->leave(waiter);
}

}  // namespace
}  // namespace ostraka::router::testing
