// Tests Redis commands in an etcd keyspace, on the real store.
#include "codec/etcd/auth_messages.h"
#include "codec/etcd/command.h"
#include "codec/etcd/internal_messages.h"
#include "gateway/resp/etcd/etcd_commands.h"
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <initializer_list>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using etcd::CommandKind;

class EtcdKeyspaceTest : public ::testing::Test {
 protected:
  using Exchanges = std::initializer_list<std::pair<std::string, std::string>>;
  static constexpr std::uint32_t kDatabase = 30;

  EtcdKeyspaceTest() {
    world.router.sharded.create(kDatabase, model::Partition::range, /*is_etcd=*/true);
    client = connect();
  }

  Options with_users() {
    Options options;
    options.users = users;
    return options;
  }
  std::unique_ptr<testing::Client> connect(const std::string& user = {}) {
    std::unique_ptr<testing::Client> connected = world.connect();
    if (!user.empty()) {
      EXPECT_EQ(connected->command("AUTH " + user + " pw"), "+OK\r\n");
    }
    EXPECT_EQ(connected->command("SELECT 30"), "+OK\r\n");
    return connected;
  }

  // Each reply must start with the given text, in which a space stands for a line end too.
  void expect(Exchanges exchanges) {
    for (const auto& [command, wanted] : exchanges) {
      std::string reply = client->command(command);
      std::erase(reply, '\r');
      std::ranges::replace(reply, '\n', ' ');
      EXPECT_EQ(reply.substr(0, wanted.size() + 1), wanted + " ") << command;
    }
  }

  // Runs a command as an etcd client would, and returns the response.
  template <typename Request>
  std::string run(CommandKind kind, const Request& request) {
    const std::string command = etcd::encode_shard_command(
        world.router.database(kDatabase)->keyspace,
        {.kind = kind, .caller = {.is_internal = true}, .request = etcd::encode(request)});
    const std::string results = world.router.sharded.write(command, world.router.now_ms).value();
    const etcd::Reply reply = etcd::decode_shard_results(results).value();
    EXPECT_EQ(reply.error, etcd::Error::none);
    return std::string(reply.body);
  }
  std::int64_t revision() {
    return etcd::decode<etcd::TxnResponse>(run(CommandKind::txn, etcd::Empty{}))->header.revision;
  }
  void grant(std::initializer_list<std::int64_t> leases) {
    for (const std::int64_t lease : leases) {
      run(CommandKind::lease_grant, etcd::LeaseGrantRequest{.ttl = 60, .id = lease});
    }
  }

  std::shared_ptr<auth::Users> users = std::make_shared<auth::Users>(command_catalog());
  testing::World world{with_users()};
  std::unique_ptr<testing::Client> client;
};

// The expected replies are those of an ordinary database, which is compared with redis-server.
TEST_F(EtcdKeyspaceTest, StringCommandsAnswerAsElsewhereInAtMostOneRevision) {
  const std::vector<std::string> commands = {"GET a",
                                             "MGET a b a",
                                             "SET a 7",
                                             "SET b text",
                                             "SET a ''",
                                             "SET a 1 NX",
                                             "SET b 2 XX",
                                             "SET a 3 GET",
                                             "SET b 4 NX GET",
                                             "SET a 5 XX GET",
                                             "SET a 1 NX XX",
                                             "SETNX b 6",
                                             "MSET a 1 b 2 a 3",
                                             "MSET a 1 b",
                                             "GETDEL a",
                                             "DEL a b a",
                                             "UNLINK b",
                                             "EXISTS a b a",
                                             "STRLEN b",
                                             "TYPE a",
                                             "TTL a",
                                             "INCR a",
                                             "DECR b",
                                             "INCRBY a x",
                                             "DECRBY b 5",
                                             "INCRBY a 9223372036854775807",
                                             "DBSIZE",
                                             "KEYS *",
                                             "KEYS a*",
                                             "KEYS [b]",
                                             "KEYS ''",
                                             "SCAN 0 MATCH b*",
                                             "SCAN 0 TYPE hash",
                                             "SCAN 0 COUNT 0"};
  const std::unique_ptr<testing::Client> ordinary = world.connect();
  base::Prng prng(1);
  for (int round = 0; round < 400; ++round) {
    const std::string& command = commands[prng.below(commands.size())];
    const std::int64_t before = revision();
    ASSERT_EQ(client->command(command), ordinary->command(command)) << round << ": " << command;
    ASSERT_LE(revision(), before + 1) << command;
  }
}

TEST_F(EtcdKeyspaceTest, RefusesWhatItCannotTranslate) {
  const std::string no_transaction = "-" + std::string(kNoEtcdTransaction);
  expect({{"HSET h f v", "-ERR 'hset' is refused in an etcd keyspace:"},
          {"FLUSHALL", "-ERR 'flushall' is refused in an etcd keyspace:"},
          {"SET a 1 EX 5", "-ERR keys of an etcd keyspace expire only with a lease:"},
          {"SET '' 1", "-ERR etcdserver: key is not provided"},
          {"SCAN 5", "-ERR invalid cursor"},
          {"EVAL return 0", no_transaction},
          {"MULTI", "+OK"},
          {"SET a 1", no_transaction},
          {"EXEC", "-EXECABORT"},
          {"CLIENT TRACKING ON", "+OK"},
          {"GET a", "-ERR CLIENT TRACKING does not work in an etcd keyspace:"},
          {"RESET", "+RESET"},
          {"OSTRAKA.LOCK a 1", "-ERR leases, locks and elections need an etcd keyspace:"},
          {"SET a 1", "+OK"},
          {"COPY a a DB 30", no_transaction},
          {"MOVE a 30", no_transaction},
          {"SWAPDB 0 30", no_transaction},
          {"MULTI", "+OK"},
          {"SELECT 30", "+QUEUED"},
          {"GET H", "+QUEUED"},
          {"EXEC", no_transaction}});
  EXPECT_EQ(revision(), 1);
}

TEST_F(EtcdKeyspaceTest, KeysReadsSeveralSteps) {
  for (int i = 0; i < 11; ++i) {
    etcd::TxnRequest txn;
    for (int j = 0; j < 100; ++j) {
      txn.success.push_back({etcd::PutRequest{.key = "k" + std::to_string((i * 100) + j)}});
    }
    run(CommandKind::txn, txn);
  }
  expect({{"SET l 1", "+OK"}, {"KEYS k*", "*1100"}, {"DBSIZE", ":1101"}});
}

TEST_F(EtcdKeyspaceTest, AnIncrementRetriesOnlyInAnOlderCluster) {
  world.info.version = model::ClusterVersion(6);
  int interruptions = 3;
  world.router.before_call = [&](const router::Call& /*call*/) {
    if (interruptions > 0) {
      run(CommandKind::put, etcd::PutRequest{.key = "n", .value = std::to_string(--interruptions)});
    }
    return std::nullopt;
  };
  expect({{"INCRBY n 10", ":10"}});
  interruptions = 1000;
  expect({{"INCR n", "-BUSY"}});
  world.info.version = model::kClusterVersionNewest;
  interruptions = 1000;
  expect({{"INCR n", ":1000"}});
}

TEST_F(EtcdKeyspaceTest, ALeaseOwnsItsKeys) {
  const std::string lease = testing::strings_of(client->command("OSTRAKA.LEASE GRANT 60")).at(0);
  expect({{"SET n 1 LEASE " + lease, "+OK"},
          {"INCR n", ":2"},
          {"TTL n", ":60"},
          {"OSTRAKA.LEASE RENEW " + lease, ":60"},
          {"OSTRAKA.LEASE TTL " + lease, ":60"},
          {"OSTRAKA.LEASE REVOKE " + lease, ":1"},
          {"EXISTS n", ":0"},
          {"OSTRAKA.LEASE REVOKE " + lease, ":0"},
          {"OSTRAKA.LEASE RENEW " + lease, ":0"},
          {"OSTRAKA.LEASE TTL " + lease, ":-2"},
          {"SET n 1 LEASE " + lease, "-ERR etcdserver: requested lease not found"},
          {"SET n 1 LEASE 0", "-ERR a lease is a hexadecimal number"},
          {"OSTRAKA.LEASE GRANT 0", "-ERR invalid expire time"}});
}

TEST_F(EtcdKeyspaceTest, ALockGoesToTheOldestKey) {
  grant({0xa, 0xb, 0xff});
  run(CommandKind::put, etcd::PutRequest{.key = "job/ff", .lease = 0xff});
  expect({{"OSTRAKA.LOCK job a", "$-1"},
          {"EXISTS job/a", ":0"},
          {"OSTRAKA.LOCK job b QUEUE", "$-1"},
          {"OSTRAKA.LOCK job a QUEUE", "$-1"},
          {"OSTRAKA.LOCK job ff", ":2"},
          {"OSTRAKA.LEASE REVOKE ff", ":1"},
          {"OSTRAKA.LOCK job a QUEUE", "$-1"},
          {"OSTRAKA.LOCK job b QUEUE", ":3"},
          {"OSTRAKA.UNLOCK job b", ":1"},
          {"OSTRAKA.UNLOCK job b", ":0"},
          {"OSTRAKA.UNLOCK job a", ":1"},
          {"OSTRAKA.LOCK job ff", "-ERR etcdserver: requested lease not found"},
          {"OSTRAKA.LOCK job b", ":8"}});
}

TEST_F(EtcdKeyspaceTest, ALeaderKeepsItsTokenWhenItChangesItsValue) {
  grant({1, 2});
  expect({{"OSTRAKA.LEADER vote", "*-1"},
          {"OSTRAKA.CAMPAIGN vote 2 bob", ":2"},
          {"OSTRAKA.CAMPAIGN vote 2 bob", ":2"},
          {"OSTRAKA.CAMPAIGN vote 1 ann", "$-1"},
          {"OSTRAKA.CAMPAIGN vote 2 rob", ":2"},
          {"OSTRAKA.LEADER vote", "*2 $3 rob :2"},
          {"OSTRAKA.UNLOCK vote 2", ":1"},
          {"OSTRAKA.LEADER vote", "*2 $3 ann :3"}});
}

TEST_F(EtcdKeyspaceTest, IsClosedToAUserUntilItIsGranted) {
  ASSERT_TRUE(users
                  ->load("user app on >pw ~* &* +@all -@admin -@dangerous\n"
                         "user kube on >pw ~* &* +@all -@admin db=0,30")
                  .has_value());
  expect({{"SET /registry/secrets/a secret", "+OK"}});
  client = connect("app");
  expect({{"GET /registry/secrets/a", "-NOPERM"},
          {"DEL /registry/secrets/a", "-NOPERM"},
          {"SCAN 0", "-NOPERM"},
          {"OSTRAKA.SCAN PLAN 2", "-NOPERM"},
          {"OSTRAKA.LEASE GRANT 5", "-NOPERM"},
          {"SELECT 0", "+OK"},
          {"SET own 1", "+OK"}});
  client = connect("kube");
  expect({{"GET /registry/secrets/a", "$6 secret"}});
}

TEST_F(EtcdKeyspaceTest, AclPatternsCoverDerivedKeys) {
  ASSERT_TRUE(users->load("user ann on >pw ~a* ~job +@all").has_value());
  grant({1, 2});
  expect({{"OSTRAKA.CAMPAIGN job 1 secret", ":2"}});
  client = connect("ann");
  expect({{"SET b 1", "-NOPERM"},
          {"OSTRAKA.UNLOCK job 1", "-NOPERM"},
          {"OSTRAKA.LEADER job", "-NOPERM"},
          {"OSTRAKA.LEASE REVOKE 1", "-NOPERM"},
          {"OSTRAKA.LOCK a 2", ":3"},
          {"OSTRAKA.LEASE REVOKE 2", ":1"}});
}

TEST_F(EtcdKeyspaceTest, EtcdPermissionsApplyToTheUserOfTheSameName) {
  ASSERT_TRUE(users->load("user ann on >pw ~* +@all").has_value());
  run(CommandKind::role_add, etcd::AuthRoleAddRequest{"app"});
  run(CommandKind::role_grant_permission,
      etcd::AuthRoleGrantPermissionRequest{"app", {{etcd::PermissionType::read_write, "a", "b"}}});
  for (const auto& [user, role] : {std::pair("root", "root"), std::pair("ann", "app")}) {
    run(CommandKind::user_add, etcd::AuthUserAddRequest{user});
    run(CommandKind::user_grant_role, etcd::AuthUserGrantRoleRequest{user, role});
  }
  run(CommandKind::auth_enable, etcd::Empty{});
  const std::string denied = "-NOPERM etcdserver: permission denied";
  expect({{"GET a", denied}, {"OSTRAKA.LEASE GRANT 5", denied}});
  client = connect("ann");
  expect({{"SET a 1", "+OK"},
          {"MSET a 2 b 2", denied},
          {"GET a", "$1 1"},
          {"KEYS a*", "*1"},
          {"KEYS *", denied},
          {"DBSIZE", denied}});
}

}  // namespace
}  // namespace ostraka::gateway::resp
