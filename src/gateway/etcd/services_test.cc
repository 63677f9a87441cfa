#include "gateway/etcd/services.h"

#include "codec/etcd/cluster_messages.h"
#include "codec/etcd/internal_messages.h"
#include "codec/etcd/reply_head.h"
#include "gateway/etcd/testing/test_node.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <memory>
#include <set>
#include <string>
#include <utility>

namespace ostraka::gateway::etcd_api::testing {
namespace {

constexpr const char* kPutPath = "/etcdserverpb.KV/Put";
constexpr const char* kGetPath = "/etcdserverpb.KV/Range";
constexpr const char* kKeepAlive = "/etcdserverpb.Lease/LeaseKeepAlive";
constexpr const char* kStatus = "/etcdserverpb.Maintenance/Status";
constexpr const char* kAlarm = "/etcdserverpb.Maintenance/Alarm";

void hold_writes(TestNode& node) {
  node.router.fault = [](const etcd::Command& command) {
    return Fault{.is_held = !etcd::is_read(command.kind)};
  };
}

void fail_commands(TestNode& node, base::ErrorCode code) {
  node.router.fault = [code](const etcd::Command&) { return Fault{.error = code}; };
}

codec::HttpResponse get_page(TestNode& node, const std::string& path, std::string_view query = {}) {
  codec::HttpResponse response{.status = 0};
  for (const Page& page : node.services.pages()) {
    if (page.path == path) {
      page.handler(query, [&response](const codec::HttpResponse& sent) { response = sent; });
    }
  }
  node.run();
  return response;
}

TEST(KeyspaceClient, AWriteTimesOutExactlyIfItsOutcomeIsUnknown) {
  TestNode node;
  std::uint64_t unknown = 0;
  for (std::uint16_t number = 0; number < 256; ++number) {
    if (const auto code = base::error_code_from(number)) {
      fail_commands(node, *code);
      const grpc::Status status = node.status(kPutPath, etcd::PutRequest{.key = "k"});
      const bool is_unknown = base::certainty_of(*code) == base::Certainty::indefinite;
      EXPECT_NE(status.code, grpc::Code::ok);
      EXPECT_EQ(status.message == "etcdserver: request timed out", is_unknown) << number;
      unknown += is_unknown ? 1 : 0;
    }
  }
  EXPECT_EQ(node.services.context().stats.unknown_outcomes, unknown);
}

TEST(KeyspaceClient, UsesTheErrorsThatClientsKnow) {
  TestNode node;
  const auto failure = [&node](base::ErrorCode code) {
    fail_commands(node, code);
    return node.status(kGetPath, etcd::RangeRequest{.key = "k"});
  };
  EXPECT_EQ(failure(base::ErrorCode::no_quorum).message, "etcdserver: no leader");
  EXPECT_EQ(failure(base::ErrorCode::busy).message, "etcdserver: too many requests");
  EXPECT_EQ(failure(base::ErrorCode::shutting_down).message, "etcdserver: server stopped");
  EXPECT_EQ(failure(base::ErrorCode::stale_epoch).code, grpc::Code::unavailable);
  EXPECT_EQ(failure(base::ErrorCode::corruption).code, grpc::Code::internal);
}

TEST(KeyspaceClient, AReadWaitsForNoOtherCallAndReusesItsSession) {
  TestNode node;
  hold_writes(node);
  const auto write = node.begin(kPutPath, etcd::encode(etcd::PutRequest{.key = "k"}));
  node.router.fault = [](const etcd::Command&) { return Fault{.is_held = true}; };
  const auto slow_read = node.begin(kGetPath, etcd::encode(etcd::RangeRequest{.key = "k"}));
  node.router.fault = nullptr;
  for (int i = 0; i < 10; ++i) {
    EXPECT_EQ(node.status(kGetPath, etcd::RangeRequest{.key = "k"}).code, grpc::Code::ok);
  }
  EXPECT_FALSE(write->status.has_value() || slow_read->status.has_value());
  EXPECT_EQ(node.router.sessions_opened, 3U);
}

TEST(KeyspaceClient, ACancelledWriteRunsWithoutACallback) {
  TestNode node;
  hold_writes(node);
  const auto write = node.begin(kPutPath, etcd::encode(etcd::PutRequest{.key = "k"}));
  write->cancel();
  node.router.release();
  EXPECT_EQ(node.call<etcd::RangeResponse>(kGetPath, etcd::RangeRequest{.key = "k"}).count, 1);
  EXPECT_FALSE(write->status.has_value());
  EXPECT_EQ(node.services.context().client.in_flight(), 0U);
}

TEST(KeyspaceClient, ItsDestructorRunsNoCallback) {
  TestNode node;
  hold_writes(node);
  const Options options;
  Stats stats;
  int callbacks = 0;
  const auto count = [&callbacks](const Outcome&) { ++callbacks; };
  auto client = std::make_unique<KeyspaceClient>(node.executor, node.router, options, stats);
  const Pending answered = client->send({.kind = etcd::CommandKind::status}, count);
  const Pending unanswered = client->send({.kind = etcd::CommandKind::put}, count);
  client.reset();
  node.router.release();
  node.run();
  EXPECT_EQ(callbacks, 0);
}

TEST(Lease, KeepAliveExtendsItAndReportsItsEnd) {
  TestNode node;
  const std::int64_t lease = node.grant(3);
  EXPECT_GT(lease, 0);
  const std::string renewal = etcd::encode(etcd::LeaseKeepAliveRequest{.id = lease});
  const auto stream = node.open(kKeepAlive);
  for (int i = 0; i < 3; ++i) {
    stream->write(renewal);
    node.run(base::Duration::seconds(2));
    const auto renewed = stream->take<etcd::LeaseKeepAliveResponse>().at(0);
    EXPECT_EQ(renewed.ttl, 3);
    EXPECT_EQ(renewed.header.cluster_id, FakeHost::kClusterId);
  }
  node.run(base::Duration::seconds(2));
  stream->write(renewal);
  stream->half_close();
  node.run();
  const auto expired = stream->take<etcd::LeaseKeepAliveResponse>().at(0);
  EXPECT_EQ(std::pair(expired.id, expired.ttl), std::pair(lease, std::int64_t{0}));
  EXPECT_EQ(stream->status.value().code, grpc::Code::ok);
  EXPECT_EQ(node.call<etcd::LeaseTimeToLiveResponse>("/etcdserverpb.Lease/LeaseTimeToLive",
                                                     etcd::LeaseTimeToLiveRequest{.id = lease})
                .ttl,
            -1);
}

TEST(Lease, KeepAliveBoundsItsRenewalsAndNeverReportsAFailureAsExpiry) {
  TestNode node({.renewals_per_stream_max = 2});
  const std::string renewal = etcd::encode(etcd::LeaseKeepAliveRequest{.id = node.grant(60)});
  const auto stream = node.open(kKeepAlive);
  hold_writes(node);
  for (int i = 0; i < 5; ++i) {
    stream->write(renewal);
  }
  EXPECT_EQ(node.services.context().client.in_flight(), 2U);
  node.router.fault = nullptr;
  stream->set_writable(false);
  node.router.release();
  node.run();
  EXPECT_EQ(stream->responses.size(), 2U);
  stream->set_writable(true);
  node.run();
  EXPECT_EQ(stream->responses.size(), 5U);

  fail_commands(node, base::ErrorCode::unknown_outcome);
  stream->write(renewal);
  node.run();
  EXPECT_EQ(stream->responses.size(), 5U);
  EXPECT_EQ(stream->status.value().code, grpc::Code::unavailable);
}

TEST(Lease, ListsAllLeasesInSteps) {
  TestNode node;
  node.router.limit_steps(2);
  std::multiset<std::int64_t> granted;
  for (int i = 0; i < 7; ++i) {
    granted.insert(node.grant(60));
  }
  const auto response = node.call<etcd::LeaseLeasesResponse>("/etcdserverpb.Lease/LeaseLeases",
                                                             etcd::LeaseLeasesRequest{});
  std::multiset<std::int64_t> listed;
  for (const etcd::LeaseStatus& lease : response.leases) {
    listed.insert(lease.id);
  }
  EXPECT_EQ(listed, granted);
}

TEST(OpenCalls, HasLeaderEndsStreamsOnlyAfterALongOutage) {
  TestNode node;
  const Metadata has_leader = {{"hasleader", "true"}};
  const auto demanding = node.open(kKeepAlive, has_leader);
  const auto watching = node.open("/etcdserverpb.Watch/Watch", has_leader);
  const auto patient = node.open(kKeepAlive);
  for (const std::uint64_t leader : {0U, 1U, 0U}) {
    node.host.shard_view.leader = leader;
    node.run(base::Duration::seconds(2));
  }
  EXPECT_FALSE(demanding->status.has_value());
  const etcd::RangeRequest get{.key = "k"};
  node.run(base::Duration::seconds(2));
  EXPECT_EQ(node.status(kGetPath, get, has_leader).message, "etcdserver: no leader");
  EXPECT_EQ(node.status(kGetPath, get).code, grpc::Code::ok);
  EXPECT_EQ(demanding->status.value().message, "etcdserver: no leader");
  EXPECT_EQ(watching->status.value().message, "etcdserver: no leader");
  EXPECT_FALSE(patient->status.has_value());
}

// The watches of a dead leader resume on other nodes during the election, and etcd's client gives
// up a watch that is refused with "no leader".
TEST(OpenCalls, HasLeaderAdmitsCallsDuringAnElection) {
  TestNode node;
  const Metadata has_leader = {{"hasleader", "true"}};
  const etcd::RangeRequest get{.key = "k"};
  for (int election = 0; election < 2; ++election) {
    node.host.shard_view.leader = 0;
    EXPECT_EQ(node.status(kGetPath, get, has_leader).code, grpc::Code::ok);
    EXPECT_FALSE(node.open("/etcdserverpb.Watch/Watch", has_leader)->status.has_value());
    node.run(base::Duration::seconds(1));
    node.host.shard_view.leader = 1;
    node.run(base::Duration::seconds(10));
  }
  node.host.shard_view.leader = 0;
  EXPECT_EQ(node.status(kGetPath, get, has_leader).code, grpc::Code::ok);
  node.run(base::Duration::seconds(4));
  EXPECT_EQ(node.status(kGetPath, get, has_leader).message, "etcdserver: no leader");
  node.host.shard_view.leader = 1;
  EXPECT_EQ(node.status(kGetPath, get, has_leader).code, grpc::Code::ok);
}

TEST(KeyspaceClient, BoundsTheResultsOfReadsThatCompleteTogether) {
  TestNode node({.response_bytes_max = 2500});
  node.put("k", std::string(1000, 'v'));
  const std::string get = etcd::encode(etcd::RangeRequest{.key = "k"});
  node.router.fault = [](const etcd::Command&) { return Fault{.is_held = true}; };
  const std::array reads = {node.begin(kGetPath, get), node.begin(kGetPath, get),
                            node.begin(kGetPath, get), node.begin(kGetPath, get)};
  const auto write = node.begin(kPutPath, etcd::encode(etcd::PutRequest{.key = "k"}));
  node.router.fault = nullptr;
  node.router.release();
  node.run();
  EXPECT_EQ(reads[2]->status.value().message, "");
  EXPECT_EQ(reads[3]->status.value().message, "etcdserver: too many requests");
  EXPECT_EQ(write->status.value().message, "");
  EXPECT_EQ(node.status(kGetPath, etcd::RangeRequest{.key = "k"}).message, "");
}

TEST(OpenCalls, DrainingEndsStreamsButAnswersWritesInFlight) {
  TestNode node;
  hold_writes(node);
  const auto write = node.begin(kPutPath, etcd::encode(etcd::PutRequest{.key = "k"}));
  const auto stream = node.begin("/grpc.health.v1.Health/Watch", "");
  EXPECT_EQ(stream->take<etcd::HealthCheckResponse>().at(0).status, etcd::ServingStatus::serving);
  node.services.drain();
  EXPECT_EQ(stream->status.value().message, "etcdserver: server stopped");
  EXPECT_EQ(node.status(kStatus, etcd::Empty{}).message, "etcdserver: server stopped");
  node.router.release();
  node.run();
  EXPECT_EQ(write->status.value().code, grpc::Code::ok);
}

TEST(Maintenance, StatusAndMembersNeedNoLeader) {
  TestNode node;
  node.put("key", "value");
  node.router.seen.clear();
  const auto status = node.call<etcd::StatusResponse>(kStatus, etcd::Empty{});
  EXPECT_TRUE(status.version.starts_with("3.6."));
  EXPECT_EQ(status.leader, FakeHost::kMemberId);
  EXPECT_EQ(status.header.revision, 2);
  EXPECT_GT(status.db_size, 0);
  EXPECT_TRUE(status.errors.empty());
  node.host.shard_view.leader = 0;
  EXPECT_EQ(node.call<etcd::StatusResponse>(kStatus, etcd::Empty{}).errors.at(0),
            "etcdserver: no leader");
  const auto list =
      node.call<etcd::MemberListResponse>("/etcdserverpb.Cluster/MemberList", etcd::Empty{});
  EXPECT_EQ(list.members.at(0).client_urls.at(0), "http://127.0.0.1:2379");
  for (const StoreRouter::Seen& command : node.router.seen) {
    EXPECT_EQ(command.consistency, router::ConsistencyKind::stale);
  }
}

TEST(Maintenance, ChecksTheCaller) {
  TestNode node;
  node.router.fault = [](const etcd::Command& command) {
    const bool needs_root = command.kind == etcd::CommandKind::check_admin;
    return Fault{.refusal = needs_root ? etcd::Error::permission_denied : etcd::Error::none};
  };
  for (const char* path : {"/etcdserverpb.Maintenance/Hash", "/etcdserverpb.Maintenance/HashKV",
                           "/etcdserverpb.Maintenance/Defragment"}) {
    EXPECT_EQ(node.status(path, etcd::Empty{}).code, grpc::Code::permission_denied) << path;
  }
  // Only the leader knows the user so far.
  node.router.fault = [&node](const etcd::Command&) {
    const bool is_local = node.router.seen.back().consistency == router::ConsistencyKind::stale;
    return Fault{.refusal = is_local ? etcd::Error::invalid_auth_token : etcd::Error::none};
  };
  EXPECT_EQ(node.status(kStatus, etcd::Empty{}).code, grpc::Code::ok);
}

TEST(Maintenance, TheAlarmFollowsTheDisk) {
  TestNode node;
  const etcd::AlarmRequest disarm{.action = etcd::AlarmAction::deactivate};
  EXPECT_TRUE(node.call<etcd::AlarmResponse>(kAlarm, etcd::Empty{}).alarms.empty());
  EXPECT_EQ(node.status(kAlarm, disarm).code, grpc::Code::ok);
  node.host.shard_view.is_disk_full = true;
  EXPECT_EQ(node.call<etcd::AlarmResponse>(kAlarm, etcd::Empty{}).alarms.at(0).alarm,
            etcd::AlarmType::no_space);
  EXPECT_EQ(node.status(kAlarm, disarm).code, grpc::Code::failed_precondition);
  EXPECT_EQ(get_page(node, "/health").body, R"({"health":"false","reason":"ALARM NOSPACE"})");
  EXPECT_EQ(get_page(node, "/health", "a=b&exclude=NOSPACE").status, 200);
}

TEST(Maintenance, HashKvDependsOnTheKeysButNotOnTheSteps) {
  TestNode node;
  const auto hash_at = [&node](std::int64_t revision) {
    return node.call<etcd::HashKVResponse>("/etcdserverpb.Maintenance/HashKV",
                                           etcd::HashKVRequest{.revision = revision});
  };
  for (const char* key : {"a", "b", "c", "d", "e"}) {
    node.put(key, "1");
  }
  const etcd::HashKVResponse before = hash_at(0);
  EXPECT_EQ(before.hash_revision, 6);
  node.router.limit_steps(2);
  node.put("e", "2");
  EXPECT_EQ(hash_at(6).hash, before.hash);
  EXPECT_NE(hash_at(0).hash, before.hash);
  EXPECT_EQ(node.call<etcd::HashResponse>("/etcdserverpb.Maintenance/Hash", etcd::Empty{}).hash,
            hash_at(0).hash);
}

TEST(Services, RefusalsNameTheCommandToUse) {
  TestNode node;
  for (const char* name :
       {"Cluster/MemberAdd", "Cluster/MemberRemove", "Cluster/MemberUpdate",
        "Cluster/MemberPromote", "Maintenance/MoveLeader", "Maintenance/Downgrade"}) {
    const grpc::Status status = node.status(std::string("/etcdserverpb.") + name, etcd::Empty{});
    EXPECT_EQ(status.code, grpc::Code::unimplemented);
    EXPECT_NE(status.message.find("`ostraka "), std::string::npos) << name;
  }
}

TEST(Services, HaveTheJsonPathsOfOlderClients) {
  TestNode node;
  const auto revoke = std::ranges::find(node.services.methods(), "/etcdserverpb.Lease/LeaseRevoke",
                                        &grpc::Method::path);
  EXPECT_EQ(revoke->json_paths,
            (std::vector<std::string>{"/v3/lease/revoke", "/v3/kv/lease/revoke",
                                      "/v3beta/lease/revoke", "/v3beta/kv/lease/revoke"}));
}

TEST(HealthPages, OnlyReadinessNeedsALeader) {
  TestNode node;
  EXPECT_EQ(get_page(node, "/health").body, R"({"health":"true","reason":""})");
  EXPECT_EQ(get_page(node, "/readyz", "verbose").body, "[+]linearizable_read ok\nok\n");
  EXPECT_TRUE(get_page(node, "/version").body.starts_with(R"({"etcdserver":"3.6.)"));
  EXPECT_EQ(get_page(node, "/metrics").body, "ostraka_up 1\n");
  node.router.fault = [&node](const etcd::Command&) {
    const bool is_local = node.router.seen.back().consistency == router::ConsistencyKind::stale;
    return is_local ? Fault{} : Fault{.error = base::ErrorCode::no_leader};
  };
  EXPECT_EQ(get_page(node, "/health").status, 503);
  EXPECT_EQ(get_page(node, "/readyz").status, 503);
  node.host.shard_view.leader = 0;
  EXPECT_EQ(get_page(node, "/health").body, R"({"health":"false","reason":"RAFT NO LEADER"})");
  EXPECT_EQ(get_page(node, "/health", "serializable=true").status, 200);
  EXPECT_EQ(get_page(node, "/livez").status, 200);
}

TEST(Services, ASerializableReadIsNeverOlderThanARevisionThatTheNodeHasSent) {
  TestNode node;
  const std::int64_t revision = node.put("k", "v");
  const etcd::RangeRequest read{.key = "k", .serializable = true};
  etcd::TxnRequest txn;
  txn.success.push_back({.request = read});
  const std::string old =
      etcd::encode(etcd::RangeStepResponse{.header = {.revision = revision - 1}});
  for (const Fault& behind : {Fault{.body = old}, Fault{.refusal = etcd::Error::future_revision}}) {
    node.router.fault = [&node, behind](const etcd::Command&) {
      return node.router.seen.back().consistency == router::ConsistencyKind::stale ? behind
                                                                                   : Fault{};
    };
    EXPECT_EQ(node.call<etcd::RangeResponse>("/etcdserverpb.KV/Range", read).count, 1);
    EXPECT_EQ(node.call<etcd::TxnResponse>("/etcdserverpb.KV/Txn", txn).header.revision, revision);
    EXPECT_EQ(node.call<etcd::StatusResponse>(kStatus, etcd::Empty{}).header.revision, revision);
  }
}

TEST(Services, AStandbyIsNotReadyAndRefusesLinearizableReads) {
  bool is_standby = true;
  TestNode node({.is_standby = [&is_standby] { return is_standby; }});
  const auto read = [&node](bool is_serializable) {
    return node
        .status("/etcdserverpb.KV/Range",
                etcd::RangeRequest{.key = "k", .serializable = is_serializable})
        .code;
  };
  EXPECT_EQ(read(false), grpc::Code::failed_precondition);
  EXPECT_EQ(read(true), grpc::Code::ok);
  EXPECT_EQ(get_page(node, "/readyz").status, 503);
  EXPECT_EQ(get_page(node, "/health").status, 503);
  EXPECT_EQ(get_page(node, "/livez").status, 200);
  is_standby = false;
  EXPECT_EQ(read(false), grpc::Code::ok);
  // The shard knows of a switchover before this node does.
  node.router.fault = [](const etcd::Command&) {
    return Fault{.body = etcd::encode(etcd::ReplyHead{.is_standby = true})};
  };
  EXPECT_EQ(read(false), grpc::Code::failed_precondition);
}

TEST(Services, EveryMethodRefusesACertificateThatIsNotListed) {
  TestNode node({.client_names = {"apiserver"}});
  for (const grpc::Method& method : node.services.methods()) {
    FakeCall call(node.executor, {});
    call.certificate_name = "app";
    call.start(method);
    EXPECT_EQ(call.status.value().code, grpc::Code::permission_denied) << method.path;
  }
}

}  // namespace
}  // namespace ostraka::gateway::etcd_api::testing
