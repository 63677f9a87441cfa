#include "base/budget.h"
#include "base/prng.h"
#include "codec/etcd/auth_messages.h"
#include "codec/etcd/cluster_messages.h"
#include "codec/etcd/snapshot/snapshot_reader.h"
#include "gateway/etcd/testing/test_node.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>

namespace ostraka::gateway::etcd_api::testing {
namespace {

constexpr const char* kSnapshotPath = "/etcdserverpb.Maintenance/Snapshot";
using KeysByName = std::map<std::string, etcd::KeyValue>;

KeysByName stored_keys(TestNode& node) {
  KeysByName kvs;
  etcd::RangeRequest page{.key = {'\0'}, .range_end = {'\0'}, .limit = 10};
  for (bool has_more = true; has_more;) {
    const auto response = node.call<etcd::RangeResponse>("/etcdserverpb.KV/Range", page);
    for (const etcd::KeyValue& kv : response.kvs) {
      kvs[kv.key] = kv;
      page.key = kv.key + '\0';
    }
    has_more = response.more;
  }
  return kvs;
}

std::string file_of(FakeCall& call) {
  std::string file;
  for (const auto& part : call.take<etcd::SnapshotResponse>()) {
    file += part.blob;
  }
  return file;
}

KeysByName keys_of_snapshot(const etcd::SnapshotReader& reader) {
  KeysByName kvs;
  const auto add = [&kvs](const etcd::KeyValue& kv) {
    kvs[kv.key] = kv;
    return base::Status();
  };
  EXPECT_TRUE(reader.for_each_key(add).has_value());
  return kvs;
}

// The budget holds the index of about 600 keys, so the snapshot needs several passes.
TEST(SnapshotCall, HasOneRevisionAndStaysWithinItsMemoryWhileKeysChange) {
  base::Budget budget(320 << 10);
  TestNode node({.response_budget = &budget});
  base::Prng prng(1);
  const std::int64_t lease = node.grant(100);
  for (int i = 0; i < 20; ++i) {
    etcd::TxnRequest puts;
    for (int j = 0; j < 100; ++j) {
      puts.success.push_back(
          {etcd::PutRequest{.key = std::to_string(prng.below(100)) + "/" + std::to_string(j),
                            .value = std::string(prng.below(1500), 'v'),
                            .lease = j == 0 ? lease : 0}});
    }
    node.call<etcd::TxnResponse>("/etcdserverpb.KV/Txn", puts);
  }
  const std::int64_t revision = node.put("last", "");
  const KeysByName expected = stored_keys(node);
  node.router.limit_steps(200);

  const auto call = node.open(kSnapshotPath);
  call->set_writable(false);
  call->write({});
  node.run();
  std::size_t most_used = 0;
  for (auto victim = expected.begin(); !call->status.has_value(); ++victim) {
    const std::size_t sent = call->responses.size();
    node.run();
    ASSERT_EQ(call->responses.size(), sent) << "it waits for a slow client";
    most_used = std::max(most_used, budget.used());
    node.remove(victim->first);
    node.put("later" + victim->first, "v");
    static_cast<void>(
        node.status("/etcdserverpb.Lease/LeaseRevoke", etcd::LeaseRevokeRequest{lease}));
    // Lets one more part through.
    node.router.fault = [&call](const etcd::Command&) {
      call->set_writable(false);
      return Fault();
    };
    call->set_writable(true);
    node.run();
    node.router.fault = nullptr;
  }
  ASSERT_EQ(call->status->message, "");
  EXPECT_GT(most_used, 0U);
  EXPECT_LE(most_used, (budget.limit() / 4) + 1000);
  const std::string file = file_of(*call);
  const auto reader = etcd::SnapshotReader::open(file).value();
  EXPECT_TRUE(keys_of_snapshot(reader) == expected);
  EXPECT_EQ(reader.revision(), revision + 1);
  EXPECT_EQ(reader.leases(), (etcd::LeaseTtls{{lease, 100}}));
  EXPECT_EQ(budget.used(), 0U);
}

TEST(SnapshotCall, FailsWithoutAChecksumIfItsRevisionIsCompacted) {
  TestNode node;
  for (const char* key : {"a", "b", "c"}) {
    node.put(key, std::string(400'000, 'v'));
  }
  const auto call = node.open(kSnapshotPath);
  call->set_writable(false);
  call->write({});
  node.run();
  node.call<etcd::CompactionResponse>("/etcdserverpb.KV/Compact",
                                      etcd::CompactionRequest{.revision = node.put("d", "")});
  call->set_writable(true);
  node.run();
  EXPECT_EQ(call->status.value().message, etcd::text_of(etcd::Error::compacted));
  EXPECT_FALSE(etcd::SnapshotReader::open(file_of(*call)).has_value());
}

TEST(SnapshotCall, NeedsRootAndKeepsAuthenticationWithoutPasswords) {
  TestNode node;
  const auto run = [&node](const std::string& method, const auto& request) {
    ASSERT_EQ(node.status("/etcdserverpb.Auth/" + method, request).message, "");
  };
  const etcd::Permission all{etcd::PermissionType::read_write, {'\0'}, {'\0'}};
  for (const char* name : {"ann", "root"}) {
    run("UserAdd", etcd::AuthUserAddRequest{name, "secret"});
    run("RoleAdd", etcd::AuthRoleAddRequest{name});
    run("UserGrantRole", etcd::AuthUserGrantRoleRequest{name, name});
  }
  run("RoleGrantPermission", etcd::AuthRoleGrantPermissionRequest{"ann", all});
  run("AuthEnable", etcd::Empty());
  const auto snapshot_as = [&node](const std::string& user) {
    auto call = node.open(kSnapshotPath);
    call->certificate_name = user;
    call->write({});
    node.run();
    return call;
  };
  for (const char* user : {"", "ann"}) {
    const auto refused = snapshot_as(user);
    EXPECT_NE(refused->status.value().code, grpc::Code::ok);
    EXPECT_TRUE(refused->responses.empty());
  }
  const std::string file = file_of(*snapshot_as("root"));
  const etcd::UsersAndRoles expected{.is_enabled = true,
                                     .users = {{"ann", "", {"ann"}, etcd::UserAddOptions()},
                                               {"root", "", {"root"}, etcd::UserAddOptions()}},
                                     .roles = {{"ann", {all}}, {"root"}}};
  EXPECT_TRUE(etcd::SnapshotReader::open(file).value().auth() == expected);
}

}  // namespace
}  // namespace ostraka::gateway::etcd_api::testing
