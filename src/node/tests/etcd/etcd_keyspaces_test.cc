// Tests etcd keyspaces on whole nodes: their creation, their addresses and their separation from
// Redis clients.
#include "codec/etcd/cluster_messages.h"
#include "codec/etcd/command.h"
#include "codec/etcd/internal_messages.h"
#include "codec/etcd/messages.h"
#include "codec/etcd/protobuf.h"
#include "gateway/grpc/client.h"
#include "node/tests/fixtures/redis_world_test.h"
#include "port/task/task_group.h"
#include "replication/replica_store/options.h"
#include "routing/router/shard_client.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::node::testing {
namespace {

namespace grpc = gateway::grpc;
using ::testing::HasSubstr;

constexpr const char* kEtcdPort = ":2";

class EtcdKeyspacesTest : public RedisWorldTest {
 protected:
  struct Answer {
    grpc::Status status;
    std::string body;
  };

  void SetUp() override {}

  void start_serving(std::size_t index, Options options, const std::string& keyspace = "etcd") {
    options.etcd.listen[keyspace] = machines_[index]->name + kEtcdPort;
    start(index, std::move(options));
    ASSERT_TRUE(run_until([&] { return machines_[index]->ready; }));
  }
  void start_three_serving() {
    for (std::size_t i = 0; i < 3; ++i) {
      start_serving(i, member());
    }
    await_keyspace(0);
  }
  void start_five_serving() {
    for (std::size_t i = 0; i < 5; ++i) {
      Options options = member();
      options.cluster.push_back({.name = "n4", .address = "n4:7"});
      options.cluster.push_back({.name = "n5", .address = "n5:7"});
      start_serving(i, std::move(options));
    }
    await_keyspace(0);
  }
  // Crashes two of the three replicas on five nodes, and returns the survivor.
  std::size_t recover_from_one_replica() {
    pass(Duration::seconds(1));
    std::vector<std::size_t> holders;
    for (std::size_t i = 0; i < 5; ++i) {
      if (!pieces(i).empty()) {
        holders.push_back(i);
      }
    }
    EXPECT_EQ(holders.size(), 3U);
    machines_[holders.at(1)]->crash();
    machines_[holders.at(2)]->crash();
    pass(Duration::seconds(15));
    EXPECT_THAT(post(holders[0], "shard/recover", R"({"recover":true})"), HasSubstr(" 200 "));
    await_keyspace(holders[0]);
    return holders[0];
  }
  void await_keyspace(std::size_t index) {
    ASSERT_TRUE(run_until([&] { return range(index, "any").has_value(); })) << last_.message;
  }
  void pass(Duration span) { scheduler_.run_until(scheduler_.now() + span); }

  // Uses a new connection.
  std::unique_ptr<grpc::Client> etcd_client(std::size_t index) {
    Machine& machine = *machines_[index];
    std::unique_ptr<grpc::Client> client;
    machine.network->connect(machine.name + kEtcdPort, base::Instant::never(),
                             [&](base::Result<std::unique_ptr<port::Stream>> stream) {
                               ASSERT_TRUE(stream.has_value());
                               client = std::make_unique<grpc::Client>(
                                   *machine.executor, machine.http2, *std::move(stream), "n");
                             });
    EXPECT_TRUE(run_until([&] { return client != nullptr; }));
    return client;
  }
  template <typename Response, typename Request>
  std::optional<Response> call(std::size_t index, const std::string& method,
                               const Request& request) {
    const std::unique_ptr<grpc::Client> client = etcd_client(index);
    std::optional<Answer> answer;
    client->call(
        "/etcdserverpb." + method, etcd::encode(request),
        [&answer](const grpc::Status& status, base::ByteView body) {
          answer = {.status = status, .body = std::string(body)};
        },
        call_options_);
    EXPECT_TRUE(run_until([&answer] { return answer.has_value(); }));
    last_ = answer.has_value() ? answer->status : grpc::Status{.code = grpc::Code::unknown};
    if (last_.code != grpc::Code::ok) {
      return std::nullopt;
    }
    return etcd::decode<Response>(answer->body).value();
  }
  std::optional<etcd::PutResponse> put(std::size_t index, const std::string& key) {
    return call<etcd::PutResponse>(index, "KV/Put", etcd::PutRequest{.key = key, .value = "v"});
  }
  std::optional<etcd::RangeResponse> range(std::size_t index, const std::string& key) {
    return call<etcd::RangeResponse>(index, "KV/Range", etcd::RangeRequest{.key = key});
  }
  // -1 if the call fails.
  std::int64_t count(std::size_t index, const std::string& key) {
    const auto response = range(index, key);
    return response.has_value() ? response->count : -1;
  }

  const router::ShardMap& map_of(std::size_t index) {
    return machines_[index]->node->router()->map();
  }
  model::ShardId etcd_shard(std::size_t index) {
    return map_of(index).shards(map_of(index).named("etcd")->id).front().id;
  }
  // Sends the command `status` through the router.
  base::Result<etcd::StoreStatus> store_status(model::KeyspaceId keyspace) {
    const std::string command = etcd::encode_shard_command(
        keyspace, {.kind = etcd::CommandKind::status, .caller = {.is_internal = true}});
    codec::Operation operation;
    OSTRAKA_TRY(codec::CommandReader(command).next(operation));
    codec::CommandBuilder builder;
    builder.add(operation);
    Machine& machine = *machines_[0];
    const router::ShardClient client(*machine.node->router());
    port::TaskGroup calls(*machine.executor);
    std::optional<base::Result<std::string>> results;
    calls.spawn(client.call(std::move(builder), machine.executor->now() + Duration::seconds(5)),
                [&results](const base::Result<std::string>& given) { results = given; });
    EXPECT_TRUE(run_until([&results] { return results.has_value(); }));
    OSTRAKA_TRY(results.value());
    OSTRAKA_ASSIGN(const etcd::Reply reply, etcd::decode_shard_results(**results));
    return etcd::decode<etcd::StoreStatus>(reply.body);
  }

  grpc::Status last_;
  grpc::CallOptions call_options_;
};

TEST_F(EtcdKeyspacesTest, TheDefaultKeyspaceGrowsWithItsCluster) {
  start_serving(0, {});
  await_keyspace(0);
  const auto written = put(0, "a");
  ASSERT_TRUE(written.has_value()) << last_.message;
  EXPECT_EQ(written->header.revision, 2);
  Options second = joining("n1:7");
  second.etcd.advertise["etcd"] = "https://db2:1";
  start_serving(1, std::move(second));
  start(2, joining("n1:7"));
  EXPECT_TRUE(run_until([this] { return pieces(1).size() == 1 && pieces(2).size() == 1; },
                        Duration::seconds(120)));
  EXPECT_EQ(map_of(0).directory().keyspaces.size(), 1U);

  const auto list =
      call<etcd::MemberListResponse>(1, "Cluster/MemberList", etcd::MemberListRequest());
  ASSERT_TRUE(list.has_value()) << last_.message;
  ASSERT_GE(list->members.size(), 2U);
  EXPECT_EQ(list->members[0].client_urls, Lines{"http://n1:2"});
  EXPECT_EQ(list->members[1].client_urls, Lines{"https://db2:1"});
  EXPECT_EQ(list->members[0].id, written->header.member_id);
  EXPECT_EQ(list->members[1].id, list->header.member_id);
  EXPECT_EQ(list->header.cluster_id, written->header.cluster_id);
  EXPECT_EQ(count(1, "a"), 1);
}

TEST_F(EtcdKeyspacesTest, ADroppedKeyspaceReturnsOnlyOnRequestAndAsAnotherCluster) {
  start_serving(0, {});
  await_keyspace(0);
  const auto before = put(0, "a");
  ASSERT_TRUE(before.has_value()) << last_.message;
  ASSERT_THAT(post(0, "keyspace/drop", R"({"name":"etcd"})"), HasSubstr(" 200 "));
  for (const bool is_restarted : {false, true}) {
    if (is_restarted) {
      machines_[0]->crash();
      start_serving(0, {});
    }
    pass(Duration::seconds(3));
    EXPECT_FALSE(put(0, "a").has_value());
    EXPECT_EQ(last_.code, grpc::Code::unavailable);
    EXPECT_THAT(last_.message, HasSubstr("ostraka keyspace create etcd --api etcd"));
  }
  ASSERT_THAT(post(0, "keyspace/create", R"({"name":"etcd","api":"etcd"})"), HasSubstr(" 200 "));
  await_keyspace(0);
  const auto after = range(0, "a");
  ASSERT_TRUE(after.has_value());
  EXPECT_EQ(after->header.revision, 1);
  EXPECT_NE(after->header.cluster_id, before->header.cluster_id);
}

TEST_F(EtcdKeyspacesTest, AnAddressSaysWhyItHasNoKeyspace) {
  Options older;
  older.version_known = model::ClusterVersion(3);
  start_serving(0, std::move(older));
  start_serving(1, {}, "plain");
  pass(Duration::seconds(2));
  EXPECT_EQ(count(0, "a"), -1);
  EXPECT_THAT(last_.message, HasSubstr("needs cluster version 4"));
  EXPECT_TRUE(map_of(0).directory().nodes.empty());
  EXPECT_THAT(post(0, "keyspace/create", R"({"name":"k","api":"etcd"})"), HasSubstr(" 501 "));

  create(R"("name":"plain","database":20)");
  pass(Duration::seconds(1));
  EXPECT_EQ(count(1, "a"), -1);
  EXPECT_THAT(last_.message, HasSubstr("has the Redis API"));
  for (const model::KeyspaceRecord& keyspace : map_of(1).directory().keyspaces) {
    EXPECT_EQ(keyspace.name, "plain");
  }
}

TEST_F(EtcdKeyspacesTest, RedisCommandsDoNotReachTheRows) {
  start_three_serving();
  ASSERT_TRUE(put(0, "a").has_value()) << last_.message;
  create(R"("name":"o","database":17,"partition":"range")");
  const std::size_t client = connect(1);
  const std::string rows = "SELECT 65535";
  const std::string script =
      R"lua(EVAL "redis.call('select',65535) return redis.call('dbsize')" 0)lua";
  const std::vector<Lines> attempts{{rows, "HSET h f v"},
                                    {rows, "FLUSHDB"},
                                    {rows, "FLUSHALL"},
                                    {rows, "MULTI", "LPUSH l v", "EXEC"},
                                    {rows, R"lua(EVAL "return redis.call('dbsize')" 0)lua"},
                                    {"SELECT 0", script},
                                    {"SELECT 17", script},
                                    {"SELECT 0", "MULTI", rows, "FLUSHDB", "EXEC"},
                                    {"SELECT 0", "SET k v", "COPY k k DB 65535"},
                                    {"SELECT 17", "SET k v", "MOVE k 65535"},
                                    {"SELECT 0", "SWAPDB 0 65535"},
                                    {"SELECT 0", "SWAPDB 65535 17"}};
  for (const Lines& lines : attempts) {
    const Lines replies = pipeline(client, lines);
    EXPECT_THAT(replies, ::testing::Contains(::testing::ContainsRegex("-ERR.*etcd")))
        << lines.back();
  }
  EXPECT_EQ(pipeline(client, {"SELECT 0", "GET k", "FLUSHALL"}), (Lines{"OK", "v", "OK"}));
  EXPECT_EQ(count(2, "a"), 1);

  EXPECT_FALSE(store_status(model::KeyspaceId(1)).has_value());
  const auto status = store_status(map_of(0).named("o")->id);
  ASSERT_FALSE(status.has_value());
  EXPECT_EQ(status.error().code, base::ErrorCode::unsupported);
}

TEST_F(EtcdKeyspacesTest, TheShardIsNeverSplitAndFollowsItsSettings) {
  start_three_serving();
  const std::string shard = R"({"shard":)" + std::to_string(etcd_shard(0).value());
  EXPECT_THAT(post(0, "shard/split", shard + R"(,"at":"m"})"), HasSubstr("always one shard"));
  EXPECT_THAT(post(0, "shard/merge", shard + "}"), HasSubstr("always one shard"));
  EXPECT_THAT(post(0, "keyspace/show", R"({"name":"etcd"})"), HasSubstr(R"("http://n1:2")"));

  // The shard's leader dies before it can apply the change.
  ASSERT_THAT(post(0, "keyspace/alter", R"({"name":"etcd","compact_after_ms":5000})"),
              HasSubstr(R"("compact_after_ms":5000)"));
  for (std::size_t i = 0; i < 3; ++i) {
    if (led(i) == 1) {
      machines_[i]->crash();
      start_serving(i, member());
    }
  }
  EXPECT_TRUE(run_until([this] {
    const model::KeyspaceRecord* const keyspace = map_of(0).named("etcd");
    return keyspace != nullptr &&
           store_status(keyspace->id).value_or(etcd::StoreStatus()).settings.compact_after_ms ==
               5000;
  }));
}

TEST_F(EtcdKeyspacesTest, ADrainedNodeServesWithoutAReplicaUntilItIsRemoved) {
  start_three_serving();
  ASSERT_TRUE(put(2, "a").has_value()) << last_.message;
  start_serving(3, joining("n1:7"));
  ASSERT_THAT(post(0, "node/change", R"({"name":"n3","draining":true})"), HasSubstr(" 200 "));
  ASSERT_TRUE(run_until([this] { return pieces(2).empty(); }, Duration::seconds(120)));
  call_options_.metadata = {{"hasleader", "true"}};
  pass(Duration::seconds(15));  // a quiescent shard still has a leader
  EXPECT_TRUE(put(2, "b").has_value()) << last_.message;
  const auto status = call<etcd::StatusResponse>(2, "Maintenance/Status", etcd::StatusRequest());
  ASSERT_TRUE(status.has_value()) << last_.message;
  EXPECT_NE(status->leader, 0U);
  EXPECT_NE(status->leader, status->header.member_id);

  remove(2);
  EXPECT_TRUE(run_until([this] {
    return count(2, "a") == -1 && last_.message.contains("removed");
  })) << last_.message;
  EXPECT_EQ(count(3, "b"), 1);
  EXPECT_THAT(post(0, "keyspace/show", R"({"name":"etcd"})"),
              HasSubstr(R"(["http://n1:2","http://n2:2","http://n4:2"])"));
}

// Refused calls do not reach the shard, so the election must not depend on them.
TEST_F(EtcdKeyspacesTest, CallsThatRequireALeaderSucceedAfterAnIdleClusterRestarts) {
  start_three_serving();
  pass(Duration::seconds(15));
  for (std::size_t i = 0; i < 3; ++i) {
    machines_[i]->crash();
  }
  call_options_.metadata = {{"hasleader", "true"}};
  start_three_serving();
  machines_[1]->crash();
  machines_[2]->crash();
  pass(Duration::seconds(5));
  EXPECT_EQ(count(0, "a"), -1);  // admitted, because the outage may be an election
  pass(Duration::seconds(5));
  EXPECT_EQ(count(0, "a"), -1);
  EXPECT_EQ(last_.message, "etcdserver: no leader");
}

TEST_F(EtcdKeyspacesTest, AShardThatIsRecoveredWithoutAWriteServesAtARaisedRevision) {
  start_five_serving();
  const auto after = range(recover_from_one_replica(), "a");
  ASSERT_TRUE(after.has_value()) << last_.message;
  EXPECT_GT(after->header.revision, 1'000'000'000);
}

TEST_F(EtcdKeyspacesTest, UnsafeRecoveryRaisesTheRevisionUnderTheSameClusterId) {
  start_five_serving();
  const auto before = put(0, "a");
  ASSERT_TRUE(before.has_value()) << last_.message;
  const auto after = range(recover_from_one_replica(), "a");
  ASSERT_TRUE(after.has_value()) << last_.message;
  EXPECT_EQ(after->count, 1);
  EXPECT_EQ(after->header.cluster_id, before->header.cluster_id);
  EXPECT_GE(after->header.revision, before->header.revision + 1'000'000'000);
  EXPECT_GT(after->header.raft_term, before->header.raft_term);
}

TEST_F(EtcdKeyspacesTest, AKeyspaceForARestoreRefusesClientsFromItsCreation) {
  start_serving(0, {}, "k8s");
  ASSERT_THAT(post(0, "keyspace/create", R"({"name":"k8s","api":"etcd","restored":true})"),
              HasSubstr(" 200 "));
  for (const bool is_restarted : {false, true}) {
    if (is_restarted) {
      machines_[0]->crash();
      start_serving(0, {}, "k8s");
    }
    pass(Duration::seconds(3));
    EXPECT_EQ(count(0, "a"), -1);
    EXPECT_THAT(last_.message, HasSubstr("has not finished"));
    EXPECT_FALSE(put(0, "a").has_value());
    EXPECT_THAT(last_.message, HasSubstr("has not finished"));
  }
  EXPECT_THAT(pipeline(connect(0), {"SELECT 65535", "SET a v"})[1], HasSubstr("has not finished"));
}

// Three nodes with two leases of 2 s. Each lease has one key, which is named by the lease's ID.
class EtcdFullDiskTest : public EtcdKeyspacesTest {
 protected:
  static constexpr std::int64_t kRenewed = 1;
  static constexpr std::int64_t kAbandoned = 2;

  void SetUp() override {
    start_three_serving();
    for (const std::int64_t id : {kRenewed, kAbandoned}) {
      ASSERT_TRUE(call<etcd::LeaseGrantResponse>(0, "Lease/LeaseGrant",
                                                 etcd::LeaseGrantRequest{.ttl = 2, .id = id}));
      ASSERT_TRUE(call<etcd::PutResponse>(
          0, "KV/Put", etcd::PutRequest{.key = std::to_string(id), .lease = id}));
    }
  }
  void TearDown() override { client_.reset(); }

  void leave_free(std::uint64_t bytes) {
    for (std::size_t i = 0; i < 3; ++i) {
      machines_[i]->disk->set_capacity(machines_[i]->disk->used_bytes() + bytes);
    }
  }
  void renew_for(Duration span) {
    for (const base::Instant end = scheduler_.now() + span; scheduler_.now() < end;) {
      client_->call("/etcdserverpb.Lease/LeaseKeepAlive",
                    etcd::encode(etcd::LeaseKeepAliveRequest{.id = kRenewed}),
                    [](const grpc::Status&, base::ByteView) {});
      pass(Duration::milliseconds(500));
    }
  }
  // Repeats a put as soon as the full disk has refused it.
  void keep_putting() {
    client_->call("/etcdserverpb.KV/Put", etcd::encode(etcd::PutRequest{.key = "k"}),
                  [this](const grpc::Status& status, base::ByteView) {
                    if (status.code == grpc::Code::resource_exhausted) {
                      ++refused_puts_;
                      keep_putting();
                    }
                  });
  }
  bool is_alive(std::int64_t id) {
    const std::int64_t keys = count(0, std::to_string(id));
    EXPECT_NE(keys, -1) << last_.message;
    return keys == 1;
  }

  const std::uint64_t reserve_ = store::Options().disk_reserve_bytes;
  std::unique_ptr<grpc::Client> client_;
  int refused_puts_ = 0;
};

using EtcdLimitsTest = EtcdFullDiskTest;

TEST_F(EtcdLimitsTest, ARateLimitDelaysPutsButNoRenewalOnTheSameConnection) {
  ASSERT_THAT(post(0, "keyspace/alter", R"({"name":"etcd","max_ops":10})"), HasSubstr(" 200 "));
  client_ = etcd_client(0);
  renew_for(Duration::seconds(1));
  const auto answered = std::make_shared<int>();
  for (int i = 0; i < 80; ++i) {
    client_->call("/etcdserverpb.KV/Put",
                  etcd::encode(etcd::PutRequest{.key = "k", .value = std::string(10'000, 'v')}),
                  [answered](const grpc::Status& status, base::ByteView) {
                    *answered += status.code == grpc::Code::ok ? 1 : 0;
                  });
  }
  renew_for(Duration::seconds(6));
  EXPECT_NEAR(*answered, 60, 6);
  renew_for(Duration::seconds(3));
  EXPECT_EQ(*answered, 80);
  EXPECT_TRUE(is_alive(kRenewed));
  EXPECT_FALSE(is_alive(kAbandoned));
}

TEST_F(EtcdLimitsTest, ASizeLimitRefusesPutsAsEtcdsQuotaDoes) {
  ASSERT_THAT(post(0, "keyspace/alter", R"({"name":"etcd","max_size":10})"), HasSubstr(" 200 "));
  client_ = etcd_client(0);
  renew_for(Duration::seconds(10));
  EXPECT_FALSE(put(0, "k").has_value());
  EXPECT_EQ(last_.message, "etcdserver: mvcc: database space exceeded");
  EXPECT_TRUE(is_alive(kRenewed));
  EXPECT_TRUE(
      call<etcd::DeleteRangeResponse>(0, "KV/DeleteRange", etcd::DeleteRangeRequest{.key = "1"}));
}

TEST_F(EtcdFullDiskTest, LeasesStandStillWhileRenewalsAreRefused) {
  client_ = etcd_client(0);
  leave_free(reserve_ / 4);
  renew_for(Duration::seconds(10));
  leave_free(reserve_ * 100);
  renew_for(Duration::seconds(5));
  EXPECT_TRUE(is_alive(kRenewed));
  EXPECT_FALSE(is_alive(kAbandoned));
}

TEST_F(EtcdFullDiskTest, RefusedPutsDoNotKeepRenewalsOutOfTheReserve) {
  leave_free(reserve_ * 3 / 4);
  for (std::size_t node = 0; node < 3; ++node) {  // the leader, and nodes that forward to it
    client_ = etcd_client(node);
    renew_for(Duration::seconds(1));
    keep_putting();
    renew_for(Duration::seconds(4));
    EXPECT_GT(std::exchange(refused_puts_, 0), 0);
    EXPECT_TRUE(is_alive(kRenewed));
  }
  EXPECT_FALSE(is_alive(kAbandoned));
}

TEST_F(EtcdKeyspacesTest, AStoppingNodeSendsItsWatchersElsewhere) {
  start_serving(0, {});
  await_keyspace(0);
  const std::unique_ptr<grpc::Client> client = etcd_client(0);
  std::optional<grpc::Status> end;
  client->open(
      "/etcdserverpb.Watch/Watch", [](base::ByteView) {},
      [&end](const grpc::Status& status) { end = status; });
  pass(Duration::milliseconds(100));
  ASSERT_FALSE(end.has_value());
  bool is_stopped = false;
  machines_[0]->node->stop([&is_stopped] { is_stopped = true; });
  ASSERT_TRUE(run_until([&] { return is_stopped && end.has_value(); }, Duration::seconds(1)));
  EXPECT_EQ(end->code, grpc::Code::unavailable);
  EXPECT_EQ(end->message, "etcdserver: server stopped");
}

}  // namespace
}  // namespace ostraka::node::testing
