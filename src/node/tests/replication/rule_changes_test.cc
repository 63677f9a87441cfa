// Tests changing the mode and the synchronous backups of a primary-backup keyspace while it serves.
#include "node/tests/fixtures/redis_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr const char* kRulesInForce = R"("replication_in_force":true)";

class RuleChanges : public RedisWorldTest {
 protected:
  void SetUp() override { start_cluster(); }

  // One shard with two replicas. The third node has none.
  void create_audit(const std::string& mode) {
    create(R"("name":"audit","database":21,"replication":"primary-backup","partition":"range",)"
           R"("mode":")" +
           mode + '"');
    ASSERT_TRUE(run_until([this] { return add(0, 21, "k", 1).has_value(); }));
    for (std::size_t i = 0; i < 3; ++i) {
      (pieces(i).empty() ? third_ : led(i) == 1 ? primary_ : backup_) = i;
    }
    shard_ = pieces(primary_).front();
    ASSERT_TRUE(
        run_until([this] { return copy(backup_)->applied() == copy(primary_)->applied(); }));
  }
  replica::Replica* copy(std::size_t index) {
    return machines_[index]->node->store()->find(shard_);
  }
  std::string alter(const std::string& fields) {
    return post(third_, "keyspace/alter", R"({"name":"audit",)" + fields + "}");
  }
  std::string shown() { return post(third_, "keyspace/show", R"({"name":"audit"})"); }
  void lose_power(std::size_t index) {
    machines_[index]->crash();
    machines_[index]->disk->crash_power(prng_);
  }
  // The counter, read from the backup once that has taken over.
  std::optional<std::int64_t> counter_after_failover() {
    lose_power(primary_);
    EXPECT_TRUE(run_until([this] { return copy(backup_)->leads(); }));
    std::optional<std::int64_t> counter;
    EXPECT_TRUE(run_until(
        [&] { return alter(R"("mode":"availability","confirm":true)").contains(kRulesInForce); }));
    EXPECT_TRUE(run_until([&] { return (counter = add(third_, 21, "counter", 0)).has_value(); }));
    return counter;
  }

  std::size_t primary_ = 0;
  std::size_t backup_ = 0;
  std::size_t third_ = 0;
  model::ShardId shard_;
};

TEST_F(RuleChanges, NoWriteIsLostIfThePrimaryDiesAsSoonAsProtectionIsInForce) {
  create_audit("performance");
  for (int i = 1; i <= 20; ++i) {
    ASSERT_EQ(add(third_, 21, "counter", 1), i);
  }
  ASSERT_THAT(alter(R"("mode":"protection")"), HasSubstr(kRulesInForce));
  ASSERT_EQ(add(third_, 21, "counter", 1), 21);
  EXPECT_EQ(counter_after_failover(), 21);
}

TEST_F(RuleChanges, TheOldGuaranteeIsShownUntilTheBackupHasCaughtUp) {
  create_audit("availability");
  machines_[backup_]->crash();
  ASSERT_TRUE(run_until([this] { return add(third_, 21, "alone", 1).has_value(); }));
  const std::string pending =
      R"("replication_change":{"done":0,"total":1,"in_force":{"mode":"availability")";
  const std::string answer = alter(R"("mode":"protection")");
  EXPECT_THAT(answer, HasSubstr(R"("replication_in_force":false)"));
  EXPECT_THAT(answer, HasSubstr(pending));
  EXPECT_THAT(shown(), HasSubstr(pending));
  EXPECT_THAT(shown(), HasSubstr("the primary alone is enough"));
  EXPECT_EQ(add(third_, 21, "counter", 7), 7) << "the shard serves by its old rules";

  start(backup_, member());
  ASSERT_TRUE(run_until([this] { return !shown().contains("replication_change"); }));
  EXPECT_THAT(shown(), Not(HasSubstr("the primary alone is enough")));
  EXPECT_EQ(counter_after_failover(), 7);
}

TEST_F(RuleChanges, AChangeSurvivesTheCrashOfThePrimary) {
  create_audit("availability");
  machines_[backup_]->crash();
  ASSERT_TRUE(run_until([this] { return add(third_, 21, "alone", 1).has_value(); }));
  ASSERT_THAT(alter(R"("mode":"protection")"), HasSubstr("replication_change"));
  ASSERT_EQ(add(third_, 21, "counter", 7), 7);
  lose_power(primary_);
  start(backup_, member());
  start(primary_, member());
  ASSERT_TRUE(run_until([this] {
    const std::string view = shown();
    return view.contains("promises") && !view.contains("replication_change");
  }));
  EXPECT_EQ(counter_after_failover(), 7);
}

TEST_F(RuleChanges, AWeakerModeNeedsConfirmationAndRestoresTheService) {
  create_audit("protection");
  machines_[backup_]->crash();
  ASSERT_TRUE(run_until([this] { return shown().contains("no service"); }));
  EXPECT_THAT(alter(R"("mode":"performance","dry_run":true)"),
              HasSubstr(R"("needs_confirmation":true)"));
  EXPECT_THAT(alter(R"("mode":"performance")"), HasSubstr("a failover can lose acknowledged"));
  EXPECT_THAT(shown(), HasSubstr(R"("mode":"protection")"));
  ASSERT_THAT(alter(R"("mode":"performance","confirm":true)"), HasSubstr(kRulesInForce));
  EXPECT_TRUE(run_until([this] { return add(third_, 21, "k", 1).has_value(); }));
}

TEST_F(RuleChanges, LostWritesAreReportedAlsoAfterPerformanceModeHasEnded) {
  create_audit("performance");
  const std::size_t client = connect(third_);
  ASSERT_EQ(say(client, "SELECT 21"), "OK");
  machines_[backup_]->node->store()->set_suspended(true);
  ASSERT_EQ(say(client, "SET lost 1"), "OK");
  machines_[primary_]->crash();
  scheduler_.run_until(scheduler_.now() + Duration::milliseconds(50));
  machines_[backup_]->node->store()->set_suspended(false);
  ASSERT_TRUE(run_until([this] { return copy(backup_)->leads(); }));
  // The third node replaces the old primary, which returns only afterwards.
  ASSERT_TRUE(run_until([this] { return alter(R"("mode":"protection")").contains(kRulesInForce); },
                        Duration::seconds(120)));
  EXPECT_EQ(say(client, "WAIT 1 100"), "0");
  start(primary_, member());
  EXPECT_TRUE(run_until([this] { return shown().contains("a failover lost 1 write"); })) << shown();
}

TEST_F(RuleChanges, PerformanceModeAndChangeStreamsExcludeEachOther) {
  create_audit("performance");
  EXPECT_THAT(alter(R"("mode":"protection","changes_ms":60000)"),
              HasSubstr("all shards have left performance mode"));
  machines_[backup_]->crash();
  ASSERT_TRUE(run_until([this] { return shown().contains("alone"); }));
  ASSERT_THAT(alter(R"("mode":"protection")"), HasSubstr("replication_change"));
  EXPECT_THAT(alter(R"("changes_ms":60000)"), HasSubstr("all shards have left performance mode"));
  start(backup_, member());
  ASSERT_TRUE(run_until([this] { return alter(R"("changes_ms":60000)").contains(" 200 "); }));
  EXPECT_THAT(alter(R"("mode":"performance","confirm":true)"), HasSubstr("with a change stream"));
}

TEST_F(RuleChanges, PerformanceModeAndCopiesExcludeEachOther) {
  create_audit("performance");
  machines_[backup_]->crash();
  ASSERT_TRUE(run_until([this] { return shown().contains("alone"); }));
  // The kind is unchanged, so this is no copy.
  ASSERT_THAT(alter(R"("replication":"primary-backup","mode":"availability")"),
              HasSubstr(R"("replication_in_force":false)"));
  EXPECT_THAT(alter(R"("partition":"slots")"), HasSubstr("a failover in performance mode"));
  start(backup_, member());
  ASSERT_TRUE(run_until([this] { return alter(R"("partition":"slots")").contains(" 200 "); }));
  EXPECT_THAT(alter(R"("mode":"performance","confirm":true)"),
              HasSubstr("cannot enter performance mode while it is being copied"));
}

TEST_F(RuleChanges, DatabasesZeroToFifteenNeverEnterPerformanceMode) {
  ASSERT_THAT(post(0, "keyspace/alter",
                   R"({"name":"0","partition":"range","replication":"primary-backup"})"),
              HasSubstr(" 200 "));
  ASSERT_TRUE(
      run_until([this] { return !post(0, "keyspace/show", R"({"name":"0"})").contains("move"); }));
  EXPECT_THAT(post(0, "keyspace/alter", R"({"name":"0","mode":"performance","confirm":true})"),
              HasSubstr("databases 0 to 15 cannot be in performance mode"));
  EXPECT_THAT(post(0, "keyspace/alter", R"({"name":"0","mode":"availability","confirm":true})"),
              HasSubstr(kRulesInForce));
}

TEST_F(RuleChanges, NeedClusterVersionSix) {
  Options old;
  old.version_known = model::ClusterVersion(5);
  start(3, std::move(old));
  ASSERT_TRUE(run_until([this] {
    return machines_[3]->ready && replica(3)->cluster_version() == model::ClusterVersion(5);
  }));
  scheduler_.run_until(scheduler_.now() + Duration::seconds(2));  // the node reports to itself
  ASSERT_THAT(
      post(3, "keyspace/create",
           R"({"name":"a","database":21,"replication":"primary-backup","mode":"performance"})"),
      HasSubstr(" 200 "));
  EXPECT_THAT(post(3, "keyspace/alter", R"({"name":"a","mode":"availability"})"),
              HasSubstr("needs cluster version 6"));
}

}  // namespace
}  // namespace ostraka::node::testing
