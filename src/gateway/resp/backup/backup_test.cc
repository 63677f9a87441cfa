// Which users and addresses may run OSTRAKA.BACKUP. tests/process/backup_test.py tests its replies.
#include "gateway/resp/testing/test_world.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace ostraka::gateway::resp {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

TEST(Backup, NeedsAllKeysAndTheRightToWhatIsDangerous) {
  Options options;
  testing::World world(options);
  ASSERT_TRUE(options.users->load(
      "user some on nopass ~a* +@all\nuser app on nopass ~* +@all -@dangerous"));
  for (const std::string user : {"some", "app"}) {
    EXPECT_THAT(world.connect()->ask("AUTH " + user + " x\r\nOSTRAKA.BACKUP IDENTITY\r\n"),
                StartsWith("+OK\r\n-NOPERM"));
  }
}

TEST(Backup, IsNoPartOfATransactionOrScript) {
  testing::World world;
  EXPECT_THAT(world.connect()->ask("MULTI\r\nOSTRAKA.BACKUP IDENTITY\r\n"),
              StartsWith("+OK\r\n-ERR"));
  EXPECT_THAT(world.connect()->command("EVAL return(redis.call('OSTRAKA.BACKUP','IDENTITY')) 0"),
              HasSubstr("not allowed from script"));
}

TEST(Backup, TheVersionIsRecordedOnlyFromVersion6) {
  testing::World world;
  const auto client = world.connect();
  world.info.version = model::ClusterVersion(5);
  EXPECT_THAT(client->command("OSTRAKA.BACKUP VERSION"), StartsWith("-ERR syntax error"));
  world.info.version = model::ClusterVersion(6);
  EXPECT_EQ(client->command("OSTRAKA.BACKUP VERSION"), "$1\r\n6\r\n");
}

TEST(Backup, WaitsForTheClusterVersionAndThenHasOneIdentity) {
  testing::World world;
  const auto client = world.connect();
  world.info.version = model::ClusterVersion(2);
  EXPECT_THAT(client->command("OSTRAKA.BACKUP IDENTITY"), HasSubstr("cluster version is 3"));
  world.info.version = model::kClusterVersionMvcc;
  const std::string identity = client->command("OSTRAKA.BACKUP IDENTITY");
  EXPECT_THAT(identity, StartsWith("$32\r\n"));
  client->command("FLUSHALL");
  EXPECT_EQ(client->command("OSTRAKA.BACKUP IDENTITY"), identity);
}

}  // namespace
}  // namespace ostraka::gateway::resp
