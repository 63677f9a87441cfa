#include "codec/etcd/internal_messages.h"
#include "codec/etcd/lock_messages.h"
#include "gateway/etcd/lock/queue_keys.h"
#include "gateway/etcd/testing/test_node.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace ostraka::gateway::etcd_api::testing {
namespace {

constexpr const char* kCampaign = "/v3electionpb.Election/Campaign";
constexpr const char* kProclaim = "/v3electionpb.Election/Proclaim";
constexpr const char* kResign = "/v3electionpb.Election/Resign";
constexpr const char* kLeader = "/v3electionpb.Election/Leader";
constexpr base::Duration kLongerThanRetries = base::Duration::seconds(1);

class LockTest : public ::testing::Test {
 protected:
  std::unique_ptr<FakeCall> lock(std::int64_t lease) {
    return node.begin("/v3lockpb.Lock/Lock",
                      etcd::encode(etcd::LockRequest{.name = "m", .lease = lease}));
  }
  void unlock(std::int64_t lease) {
    node.call<etcd::UnlockResponse>("/v3lockpb.Lock/Unlock",
                                    etcd::UnlockRequest{.key = queue_key("m", lease)});
    node.run(base::Duration::milliseconds(50));
  }
  bool has_key(std::int64_t lease) {
    const etcd::RangeRequest request{.key = queue_key("m", lease)};
    return node.call<etcd::RangeResponse>("/etcdserverpb.KV/Range", request).count == 1;
  }
  static bool holds(const std::unique_ptr<FakeCall>& call) {
    return call->status.has_value() && call->status->code == grpc::Code::ok;
  }
  void on_commands(etcd::CommandKind kind, const Fault& fault) {
    node.router.fault = [kind, fault](const etcd::Command& command) {
      return command.kind == kind ? fault : Fault{};
    };
  }

  TestNode node;
  const std::int64_t first = node.grant(600);
  const std::int64_t second = node.grant(600);
  const std::int64_t third = node.grant(600);
};

TEST_F(LockTest, PassesInTheOrderOfArrival) {
  const auto holder = lock(third);
  const auto next = lock(first);
  const auto last = lock(second);
  ASSERT_TRUE(holds(holder));
  EXPECT_EQ(holder->take<etcd::LockResponse>().at(0).key, queue_key("m", third));
  EXPECT_FALSE(next->status.has_value());
  unlock(third);
  EXPECT_TRUE(holds(next));
  EXPECT_FALSE(last->status.has_value());
  unlock(first);
  EXPECT_TRUE(holds(last));
  EXPECT_EQ(queue_key("m", 0x694d7a), "m/694d7a");
}

TEST_F(LockTest, ACancelledWaiterLeavesTheQueueWithoutGrantingTheLock) {
  const auto holder = lock(first);
  const auto cancelled = lock(second);
  const auto last = lock(third);
  on_commands(etcd::CommandKind::txn, {.error = base::ErrorCode::no_leader});
  cancelled->cancel();
  node.run();
  node.router.fault = nullptr;
  node.run(kLongerThanRetries);
  EXPECT_FALSE(has_key(second));
  EXPECT_FALSE(last->status.has_value());
  unlock(first);
  EXPECT_TRUE(holds(last));
}

TEST_F(LockTest, CancellingDuringThePutRemovesOnlyANewKey) {
  const auto holder = lock(first);
  on_commands(etcd::CommandKind::put, {.is_held = true});
  lock(first)->cancel();
  lock(second)->cancel();
  node.router.release();
  node.run();
  EXPECT_TRUE(has_key(first));
  EXPECT_FALSE(has_key(second));
}

TEST_F(LockTest, ALateRemovalSparesTheKeyOfALaterAttempt) {
  const auto holder = lock(first);
  const auto abandoned = lock(second);
  on_commands(etcd::CommandKind::txn, {.error = base::ErrorCode::no_leader});
  abandoned->cancel();
  const auto retried = lock(second);
  unlock(first);
  ASSERT_TRUE(holds(retried));
  node.router.fault = nullptr;
  node.router.seen.clear();
  node.run(kLongerThanRetries);
  EXPECT_EQ(node.router.seen.at(0).kind, etcd::CommandKind::txn);
  EXPECT_TRUE(has_key(second));
}

// The abandoned attempt was delayed, and wrote the key after the attempt that replaced it.
TEST_F(LockTest, ALateRemovalSparesAKeyThatAnEarlierPutHasAcquired) {
  const auto holder = lock(first);
  const auto retried = lock(second);
  const auto abandoned = lock(second);
  const auto rival = lock(third);
  on_commands(etcd::CommandKind::txn, {.error = base::ErrorCode::no_leader});
  abandoned->cancel();
  unlock(first);
  ASSERT_TRUE(holds(retried));
  node.router.fault = nullptr;
  node.run(kLongerThanRetries);
  EXPECT_TRUE(has_key(second));
  EXPECT_FALSE(holds(rival));
}

TEST_F(LockTest, ACancelledRepetitionLeavesTheQueue) {
  const auto holder = lock(first);
  node.put(queue_key("m", second), "", second);
  lock(second)->cancel();
  node.run();
  EXPECT_FALSE(has_key(second));
}

TEST_F(LockTest, ExpiryFailsAWaiterAndReleasesAHolder) {
  const auto holder = lock(node.grant(6));
  const auto expiring = lock(node.grant(2));
  const auto patient = lock(first);
  node.run(base::Duration::seconds(4));
  EXPECT_EQ(expiring->status.value().message, "mutex: session is expired");
  EXPECT_FALSE(patient->status.has_value());
  node.run(base::Duration::seconds(4));
  EXPECT_TRUE(holds(patient));
}

TEST_F(LockTest, AWaiterKeepsItsPlaceWithoutALeader) {
  const auto holder = lock(first);
  const auto waiter = lock(second);
  on_commands(etcd::CommandKind::range_step, {.error = base::ErrorCode::no_leader});
  unlock(first);
  EXPECT_FALSE(waiter->status.has_value());
  node.router.fault = nullptr;
  node.run(kLongerThanRetries);
  EXPECT_TRUE(holds(waiter));
}

TEST_F(LockTest, DrainingOrARefusedReadRemovesTheKey) {
  const auto holder = lock(first);
  on_commands(etcd::CommandKind::range_step, {.refusal = etcd::Error::permission_denied});
  EXPECT_EQ(lock(second)->status.value().code, grpc::Code::permission_denied);
  node.router.fault = nullptr;
  EXPECT_FALSE(has_key(second));

  const auto waiter = lock(third);
  const std::int64_t revision = node.put("other", "");
  node.services.drain();
  node.run();
  EXPECT_EQ(waiter->status.value().message, "etcdserver: server stopped");
  const std::string reply = node.router.execute({.kind = etcd::CommandKind::status});
  EXPECT_EQ(etcd::decode<etcd::StoreStatus>(reply.substr(1))->header.revision, revision + 1);
}

TEST_F(LockTest, NeedsAnExistingLeaseOrGrantsOne) {
  EXPECT_EQ(lock(12345)->status.value().message, "etcdserver: requested lease not found");
  EXPECT_TRUE(holds(lock(0)));
  const auto waiter = lock(first);
  EXPECT_FALSE(waiter->status.has_value());
  node.run(base::Duration::seconds(62));
  EXPECT_TRUE(holds(waiter));
}

TEST_F(LockTest, OnlyTheElectedLeaderProclaims) {
  const etcd::LeaderRequest election{.name = "e"};
  EXPECT_EQ(node.status(kLeader, election).message, "election: no leader");
  const auto elected = node.call<etcd::CampaignResponse>(
      kCampaign, etcd::CampaignRequest{.name = "e", .lease = first, .value = "a"});
  EXPECT_EQ(elected.leader->key, queue_key("e", first));
  const auto rival = node.begin(
      kCampaign, etcd::encode(etcd::CampaignRequest{.name = "e", .lease = second, .value = "b"}));
  const etcd::ProclaimRequest proclaim{.leader = elected.leader, .value = "a2"};
  EXPECT_EQ(node.status(kProclaim, proclaim).code, grpc::Code::ok);
  const etcd::KeyValue leader = node.call<etcd::LeaderResponse>(kLeader, election).kv.value();
  EXPECT_EQ(leader.value, "a2");
  EXPECT_EQ(leader.lease, first);
  EXPECT_EQ(leader.create_revision, elected.leader->rev);

  node.call<etcd::ResignResponse>(kResign, etcd::ResignRequest{.leader = elected.leader});
  node.run(base::Duration::milliseconds(50));
  EXPECT_TRUE(holds(rival));
  EXPECT_EQ(node.status(kProclaim, proclaim).message, "election: not leader");
  EXPECT_EQ(node.status(kProclaim, etcd::ProclaimRequest{}).message,
            "\"leader\" field must be provided");
}

TEST_F(LockTest, ObserveReportsEachProclamationEvenToASlowClient) {
  const auto observer =
      node.begin("/v3electionpb.Election/Observe", etcd::encode(etcd::LeaderRequest{.name = "e"}));
  const auto observed = [&] {
    node.run(base::Duration::milliseconds(50));
    std::string values;
    for (const etcd::LeaderResponse& response : observer->take<etcd::LeaderResponse>()) {
      values += response.kv.value().value;
    }
    return values;
  };
  EXPECT_EQ(observed(), "");
  node.put("e/1", "a");
  node.put("e/2", "waiting");
  EXPECT_EQ(observed(), "a");
  observer->set_writable(false);
  node.put("e/1", "b");
  node.put("e/1", "c");
  node.put("e/2", "d");
  node.remove("e/1");
  node.put("e/1", "behind the new leader");
  EXPECT_EQ(observed(), "");
  observer->set_writable(true);
  EXPECT_EQ(observed(), "bcd");
  EXPECT_FALSE(observer->status.has_value());
}

}  // namespace
}  // namespace ostraka::gateway::etcd_api::testing
