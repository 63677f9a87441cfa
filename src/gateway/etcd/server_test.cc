#include "gateway/etcd/server.h"

#include "codec/etcd/internal_messages.h"
#include "codec/etcd/lock_messages.h"
#include "gateway/etcd/testing/test_node.h"
#include "gateway/grpc/client.h"
#include "platform/http2/library.h"
#include "platform/sim_ports/sim_network.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::gateway::etcd_api::testing {
namespace {

// A server on the simulated network. It shares the store with `node`.
class ServerTest : public ::testing::Test {
 protected:
  void SetUp() override { connect(); }

  void connect() {
    constexpr const char* kAddress = "server:2379";
    ASSERT_TRUE(server->listen(server_network, kAddress).has_value());
    client_network.connect(kAddress, base::Instant::never(), [&](auto stream) {
      client.emplace(node.executor, library, std::move(stream).value(), kAddress);
    });
    settle();
    ASSERT_TRUE(client.has_value());
  }

  void settle() { node.run(base::Duration::milliseconds(200)); }

  void call(const char* path, const std::string& request, std::optional<grpc::Status>& status) {
    client->call(path, request,
                 [&status](const grpc::Status& ended, base::ByteView) { status = ended; });
    settle();
  }

  void hold(etcd::CommandKind kind) {
    node.router.fault = [kind](const etcd::Command& command) {
      return Fault{.is_held = command.kind == kind};
    };
  }

  void drain(base::Duration limit) {
    server->drain(node.executor.now() + limit, [this] { server.reset(); });
    settle();
  }

  TestNode node;
  sim_ports::SimFabric fabric{node.scheduler, /*seed=*/1};
  sim_ports::SimNetwork server_network{fabric, node.executor, "server"};
  sim_ports::SimNetwork client_network{fabric, node.executor, "client"};
  http2::Library library;
  std::optional<Server> server{
      std::in_place, node.executor, library,
      node.router,   node.host,     ServerOptions{.services = {.secrets = &node.secrets}}};
  std::optional<grpc::Client> client;
};

TEST_F(ServerTest, DrainingWaitsUntilALockWaiterHasRemovedItsKey) {
  node.put("m/holder", "");
  std::optional<grpc::Status> waiter;
  call("/v3lockpb.Lock/Lock", etcd::encode(etcd::LockRequest{.name = "m"}), waiter);
  const etcd::RangeRequest queue{.key = "m/", .range_end = "m0"};
  EXPECT_EQ(node.call<etcd::RangeResponse>("/etcdserverpb.KV/Range", queue).count, 2);
  hold(etcd::CommandKind::txn);
  drain(base::Duration::seconds(60));
  EXPECT_EQ(waiter.value().message, "etcdserver: server stopped");
  EXPECT_TRUE(server.has_value());
  node.router.release();
  node.run(base::Duration::seconds(5));
  EXPECT_FALSE(server.has_value());
  EXPECT_EQ(node.call<etcd::RangeResponse>("/etcdserverpb.KV/Range", queue).count, 1);
}

TEST_F(ServerTest, AWriteThatOutlastsTheDrainGetsNoDefiniteError) {
  hold(etcd::CommandKind::put);
  std::optional<grpc::Status> write;
  call("/etcdserverpb.KV/Put", etcd::encode(etcd::PutRequest{.key = "k"}), write);
  EXPECT_EQ(server->stats().services.writes, 1U);
  drain(base::Duration::seconds(1));
  EXPECT_FALSE(write.has_value());
  node.run(base::Duration::seconds(1));
  EXPECT_FALSE(server.has_value());
  EXPECT_TRUE(client->is_closed());
  EXPECT_EQ(write.value().code, grpc::Code::unavailable);
  EXPECT_FALSE(write->message.starts_with("etcdserver:"));
}

TEST_F(ServerTest, ARestartedReplicaAnswersNoReadUntilItHasCaughtUp) {
  const std::int64_t revision = node.put("k", "v");
  node.call<etcd::CompactionResponse>("/etcdserverpb.KV/Compact",
                                      etcd::CompactionRequest{.revision = revision});
  bool has_leader = false;
  etcd::StoreStatus replica{.header = {.revision = revision - 1}, .compact_revision = revision};
  int local_ranges = 0;
  node.router.fault = [&](const etcd::Command& command) {
    if (node.router.seen.back().consistency != router::ConsistencyKind::stale) {
      return has_leader ? Fault{} : Fault{.error = base::ErrorCode::no_leader};
    }
    const bool is_status = command.kind == etcd::CommandKind::status;
    local_ranges += is_status ? 0 : 1;
    return is_status ? Fault{.body = etcd::encode(replica)} : Fault{};
  };
  client.reset();
  server.emplace(node.executor, library, node.router, node.host,
                 ServerOptions{.services = {.secrets = &node.secrets}});
  connect();
  const auto read = [&] {
    settle();
    std::optional<grpc::Status> status;
    call("/etcdserverpb.KV/Range",
         etcd::encode(etcd::RangeRequest{.key = "k", .serializable = true}), status);
    return status.value().code;
  };
  EXPECT_EQ(read(), grpc::Code::unavailable);
  has_leader = true;
  EXPECT_EQ(read(), grpc::Code::ok);
  replica = {.header = {.revision = revision}};
  EXPECT_EQ(read(), grpc::Code::ok);
  EXPECT_EQ(local_ranges, 0);
  replica.compact_revision = revision;
  has_leader = false;
  EXPECT_EQ(read(), grpc::Code::ok);
  EXPECT_EQ(local_ranges, 1);
}

}  // namespace
}  // namespace ostraka::gateway::etcd_api::testing
