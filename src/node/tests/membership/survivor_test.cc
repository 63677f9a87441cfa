// Tests `ostraka recover`: after a permanent loss of quorum, one stopped member becomes a new
// cluster.
#include "node/survivor.h"

#include "cluster/directory/directory_access.h"
#include "codec/cluster/access.h"
#include "node/tests/fixtures/recovery_world_test.h"
#include "node/tests/fixtures/redis_client_test.h"
#include "port/task/task_group.h"
#include "protocol/engines/engines.h"
#include "replication/replica_store/testing/slow_engine_test.h"
#include "storage/kv/state/stored_keys.h"
#include "storage/wal/data_directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::node::testing {
namespace {

class SurvivorTest : public RecoveryWorld {
 protected:
  // Starts three nodes, sets k = 7 on all of them, and crashes them.
  void die_with_data(const std::string& engine) {
    for (std::size_t i = 0; i < 3; ++i) {
      Options options = member();
      options.engine = engine;
      start(i, std::move(options));
    }
    ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
    {
      auto session = machines_[0]->node->router()->open_session();
      const auto call = increment(*session, *machines_[0], "k", 7);
      ASSERT_TRUE(run_until([&] { return call->done && call->ok; }));
    }
    ASSERT_TRUE(run_until([this] {
      return replica(0)->applied() == replica(1)->applied() &&
             replica(1)->applied() == replica(2)->applied();
    }));
    for (std::size_t i = 0; i < 3; ++i) {
      machines_[i]->crash();
    }
  }

  // The first machine alone leads and has the data.
  void expect_goes_on() {
    start(0, Options{});
    ASSERT_TRUE(run_until([this] { return leader() == 0U; }));
    EXPECT_EQ(value_of(0, "k"), 7);
  }
};

class EverySurvivor : public SurvivorTest,
                      public ::testing::WithParamInterface<protocol::Engine> {};

TEST_P(EverySurvivor, KeepsItsDataAndTakesNewMembers) {
  die_with_data(std::string(GetParam().name));
  const auto report = recover(*machines_[0]->disk);
  ASSERT_TRUE(report.has_value()) << report.error().to_string();
  EXPECT_EQ(report->name, "n1");
  EXPECT_EQ(report->engine, GetParam().name);
  EXPECT_EQ(report->found.members.size(), 3U);
  expect_goes_on();
  Options joining;
  joining.join = "n1:7";
  start(3, std::move(joining));
  ASSERT_TRUE(
      run_until([this] { return machines_[3]->ready && machines_[3]->node->router()->ready(); }));
  EXPECT_EQ(machines_[3]->node->id(), model::NodeId(4)) << "old identifiers are nobody's";
  EXPECT_EQ(value_of(3, "k"), 7);
  // The old members are foreign to the new cluster, even though they are two of three.
  machines_[1]->log.lines.clear();
  for (const std::size_t old : {1U, 2U}) {
    Options options = member();
    start(old, std::move(options));
  }
  ASSERT_TRUE(run_until([this] { return machines_[1]->log.count("--join") > 0; }));
  EXPECT_EQ(replica(0)->leader(), model::NodeId(1));
  EXPECT_NE(machines_[1]->node->cluster(), machines_[0]->node->cluster());
  machines_[0]->crash();
  expect_goes_on();
}

INSTANTIATE_TEST_SUITE_P(Engines, EverySurvivor, ::testing::ValuesIn(protocol::engines()),
                         [](const auto& tested) {
                           std::string name(tested.param.name);
                           std::erase(name, '-');
                           return name;
                         });

TEST_F(SurvivorTest, MayDieAtEveryDurableStepAndIsRecoveredAgain) {
  die_with_data({});
  const std::unique_ptr<Disk> before = copy_of(*machines_[0]->disk);
  std::uint64_t step = 1;
  for (bool died = true; died; ++step) {
    ASSERT_LT(step, 500U);
    machines_[0]->disk = copy_of(*before);
    Disk& disk = *machines_[0]->disk;
    disk.crash_at_event(disk.events() + step);
    died = !recover(disk).has_value();
    disk.crash_at_event(UINT64_MAX);
    disk.crash_power(prng_);
    if (died) {
      // No server opens a half-recovered directory. If recovery never started, it is unchanged.
      const auto found = wal::open_data_directory(*disk.open_process());
      if (!found.has_value()) {
        EXPECT_NE(found.error().context.find("ostraka recover"), std::string::npos) << step;
      }
      disk.crash_process();
      // The final step may have completed without being acknowledged.
      const auto again = recover(disk);
      EXPECT_TRUE(again.has_value() || again.error().code == base::ErrorCode::invalid_argument)
          << step << ": " << again.error().to_string();
      disk.crash_process();
    }
    expect_goes_on();
    machines_[0]->crash();
    if (HasFailure()) {
      FAIL() << "at event " << step;
    }
  }
  EXPECT_GT(step, 10U);
}

TEST_F(SurvivorTest, KeepsARevocationThatTheLeaderHadNotMarkedYet) {
  start_cluster();
  ASSERT_THAT(post(0, "member/remove", R"({"name":"n3"})"), ::testing::HasSubstr(" 200 "));
  ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
  const std::size_t survivor = leader().value_or(0);
  const auto stored = [&] { return cluster::local_directory(*replica(survivor)).value(); };
  const auto certificates = [&] { return codec::access_of(stored().directory)->certificates; };
  codec::MemberCertificate removed{model::NodeId(3), "n3", std::string(64, 'c')};
  cluster::DirectoryChange change;
  change.put(codec::next_access_record(
      {.certificates = {{model::NodeId(2), "n2", std::string(64, 'b')}, removed}}));
  {
    Node& node = *machines_[survivor]->node;
    cluster::LocalDirectory local(*node.store());
    cluster::DirectoryAccess directory(*machines_[survivor]->executor, *node.router(),
                                       *node.store(), local);
    port::TaskGroup tasks(*machines_[survivor]->executor);
    tasks.spawn(directory.change(stored(), change), [](const base::Status& /*done*/) {});
    while (certificates().empty() && scheduler_.step()) {
    }
  }
  ASSERT_THAT(certificates(), ::testing::Contains(removed));
  for (const auto& machine : machines_) {
    machine->crash();
  }
  ASSERT_TRUE(recover(*machines_[survivor]->disk).has_value());
  start(survivor, Options{});
  ASSERT_TRUE(run_until([&] { return leader() == survivor; }));
  removed.is_revoked = true;
  EXPECT_THAT(certificates(), ::testing::ElementsAre(removed));
}

TEST_F(SurvivorTest, WhatNeedsNoRecoveryIsRefused) {
  Disk empty;
  EXPECT_EQ(recover(empty).error().code, base::ErrorCode::not_found);
  die_with_data({});
  start(0);
  EXPECT_EQ(recover(*machines_[0]->disk).error().code, base::ErrorCode::busy);
  machines_[0]->crash();
  EXPECT_EQ(recover(*machines_[0]->disk, "zab").error().code, base::ErrorCode::identity_mismatch);
  machines_[0]->disk->crash_process();
  ASSERT_TRUE(recover(*machines_[0]->disk).has_value());
  machines_[0]->disk->crash_process();
  const auto again = recover(*machines_[0]->disk);
  ASSERT_FALSE(again.has_value());
  EXPECT_EQ(again.error().code, base::ErrorCode::invalid_argument) << "it is alone already";
}

class SurvivorKeyspaces : public SurvivorTest {
 protected:
  static constexpr int kKeys = 10;

  void wait(Duration span) { scheduler_.run_until(scheduler_.now() + span); }
  void order(const std::string& path, const std::string& body) {
    ASSERT_THAT(post(0, path, body), ::testing::HasSubstr(" 200 "));
  }
  void create_filled(std::uint32_t database, const std::string& fields) {
    const std::string number = std::to_string(database);
    create(R"("name":"k)" + number + R"(","database":)" + number + "," + fields);
    wait(Duration::seconds(1));
    fill(database, kKeys);
  }
  void crash_all() {
    for (const auto& machine : machines_) {
      machine->crash();
    }
  }
  void wipe_all() {
    crash_all();
    for (const auto& machine : machines_) {
      machine->disk = std::make_unique<Disk>();
    }
  }
  void recover_first(SurvivorReport* report = nullptr) {
    const auto recovered = recover(*machines_[0]->disk);
    ASSERT_TRUE(recovered.has_value()) << recovered.error().to_string();
    if (report != nullptr) {
      *report = *recovered;
    }
    start(0, Options{});
  }
  void contribute(std::size_t index) {
    const auto done = recover(*machines_[index]->disk, {}, /*contributes=*/true);
    ASSERT_TRUE(done.has_value()) << done.error().to_string();
    start(index, joining("n1:7"));
  }
  void expect_served(std::uint32_t database) {
    SCOPED_TRACE(database);
    for (int i = 0; i < kKeys; ++i) {
      const std::string key = "key" + std::to_string(i);
      std::optional<std::int64_t> value;
      ASSERT_TRUE(run_until([&] { return (value = add(0, database, key, 0)).has_value(); },
                            Duration::seconds(60)))
          << key << ": " << base::name_of(last_error_);
      EXPECT_EQ(value, i + 1) << key;
    }
  }
  // Sends one command per key to database 23, and returns the replies.
  std::vector<std::string> ask_leaderless(const std::string& command, const std::string& rest,
                                          const std::string& first = "PING") {
    RedisClient client;
    client.connect(*machines_[0], ":6");
    EXPECT_TRUE(run_until([&] { return client.is_open(); }));
    client.send("SELECT 23");
    client.send(first);
    for (int i = 0; i < kKeys; ++i) {
      client.send(command + " key" + std::to_string(i) + rest);
    }
    wait(Duration::seconds(6));
    const std::vector<std::string> replies = client.answers();
    client.close();
    return replies.size() < 2 ? replies : std::vector(replies.begin() + 2, replies.end());
  }
};

class EveryEngineKeyspaces : public SurvivorKeyspaces,
                             public ::testing::WithParamInterface<protocol::Engine> {};

TEST_P(EveryEngineKeyspaces, OfEveryKindAreServedByTheSurvivor) {
  for (std::size_t i = 0; i < 3; ++i) {
    Options options = member();
    options.engine = GetParam().name;
    start(i, std::move(options));
  }
  create_filled(17, R"("partition":"slots","shards":3)");
  create_filled(18, R"("partition":"range","replication":"chain","replicas":3)");
  create_filled(19, R"("partition":"range","replication":"primary-backup","replicas":3,)"
                    R"("mode":"availability")");
  create_filled(20, R"("partition":"range","replication":"primary-backup","replicas":3)");
  create(R"("name":"carts","database":23,"replication":"leaderless")");
  ASSERT_THAT(ask_leaderless("SET", " v"), ::testing::Each("OK"));
  order("keyspace/alter", R"({"name":"0","partition":"range","split_at":["key5"]})");
  wait(Duration::seconds(5));
  fill(0, kKeys);
  wait(Duration::seconds(1));
  crash_all();

  SurvivorReport report;
  recover_first(&report);
  ASSERT_EQ(report.keyspaces.size(), 6U);
  for (const KeyspaceSurvey& keyspace : report.keyspaces) {
    EXPECT_GT(keyspace.parts, 0U) << keyspace.name;
    EXPECT_EQ(keyspace.local_shards, keyspace.parts) << keyspace.name;
  }
  for (const std::uint32_t database : {0U, 17U, 18U, 19U}) {
    expect_served(database);
  }
  const std::vector<std::string> values(kKeys, "v");
  EXPECT_EQ(ask_leaderless("GET", "", "OSTRAKA.CONSISTENCY one"), values);
  start(3, joining("n1:7"));  // mode protection and a quorum of two need a second node
  expect_served(20);
  wait(Duration::seconds(10));
  EXPECT_EQ(ask_leaderless("GET", ""), values);
}

INSTANTIATE_TEST_SUITE_P(Engines, EveryEngineKeyspaces, ::testing::ValuesIn(protocol::engines()),
                         [](const auto& tested) { return std::to_string(tested.param.number); });

TEST_F(SurvivorKeyspaces, OtherNodesContributeWhatTheSurvivorLacks) {
  start_cluster();
  create_filled(17, R"("partition":"range","replicas":1,"split_at":["key3","key6"])");
  create_filled(18, R"("partition":"range")");
  create(R"("name":"carts","database":23,"replication":"leaderless","replicas":1,)"
         R"("read_quorum":1,"write_quorum":1)");
  ASSERT_THAT(ask_leaderless("SET", " v"), ::testing::Each("OK"));
  crash_all();

  SurvivorReport report;
  recover_first(&report);
  ASSERT_EQ(report.keyspaces.size(), 3U);
  EXPECT_EQ(report.keyspaces[0].local_shards, 1U);
  EXPECT_THAT(report.keyspaces[0].others, ::testing::ElementsAre("n2", "n3"));
  expect_served(18);
  ASSERT_EQ(add(0, 18, "key0", 100), 101);
  contribute(1);
  contribute(2);
  expect_served(17);
  wait(Duration::seconds(30));
  EXPECT_EQ(add(1, 18, "key0", 0), 101) << "a contributed replica never replaces a live shard";
  EXPECT_EQ(ask_leaderless("GET", ""), std::vector<std::string>(kKeys, "v"));
  for (std::size_t i = 0; i < 3; ++i) {
    EXPECT_THAT(pieces(i), ::testing::Each(::testing::Gt(model::ShardId(10'000)))) << i;
  }
  EXPECT_EQ(pieces(0).size() + pieces(1).size() + pieces(2).size(), 6U);
}

TEST_F(SurvivorKeyspaces, ASplitThatIsOnlyInTheLogsIsListedAndKept) {
  start_cluster();
  create_filled(17, R"("partition":"range")");
  const std::uint64_t checkpoints = machines_[0]->node->store()->status().checkpoints;
  order("shard/split", R"({"shard":2,"at":"key5"})");
  wait(Duration::seconds(1));
  ASSERT_EQ(machines_[0]->node->store()->status().checkpoints, checkpoints);
  crash_all();
  SurvivorReport report;
  recover_first(&report);
  ASSERT_EQ(report.keyspaces.size(), 1U);
  EXPECT_EQ(report.keyspaces[0].parts, 2U);
  EXPECT_EQ(report.keyspaces[0].local_shards, 2U);
  expect_served(17);
}

TEST_F(SurvivorKeyspaces, SurviveACrashAtAnyStageOfAMerge) {
  for (const int microseconds : {0, 200, 400, 800, 2'000, 60'000, 1'500'000}) {
    SCOPED_TRACE(microseconds);
    start_cluster();
    create_filled(17, R"("partition":"range","split_at":["key5"])");
    wait(Duration::seconds(2));
    order("shard/merge", R"({"shard":2})");
    const auto is_frozen = [](const auto& machine) {
      replica::Replica* right =
          machine->node == nullptr ? nullptr : machine->node->store()->find(model::ShardId(3));
      return right != nullptr && right->state_machine().freeze().has_value();
    };
    for (int i = 0; std::ranges::none_of(machines_, is_frozen); ++i) {
      ASSERT_LT(i, 1'000'000);
      wait(Duration::microseconds(20));
    }
    wait(Duration::microseconds(microseconds));
    crash_all();
    recover_first();
    expect_served(17);
    wipe_all();
  }
}

TEST_F(SurvivorKeyspaces, ARecoveryOrContributionMayDieAtEveryDurableStep) {
  start_cluster();
  create_filled(17, R"("partition":"range","replicas":1,"split_at":["key3","key6"])");
  crash_all();
  std::vector<std::unique_ptr<Disk>> before;
  before.reserve(3);
  for (std::size_t i = 0; i < 3; ++i) {
    before.push_back(copy_of(*machines_[i]->disk));
  }
  std::uint64_t step = 1;
  for (bool any_died = true; any_died && !HasFailure(); ++step) {
    SCOPED_TRACE(step);
    any_died = false;
    for (std::size_t i = 0; i < 3; ++i) {
      Disk& disk = *(machines_[i]->disk = copy_of(*before[i]));
      disk.crash_at_event(disk.events() + step);
      const bool died = !recover(disk, {}, i > 0).has_value();
      disk.crash_at_event(UINT64_MAX);
      disk.crash_power(prng_);
      if (died) {
        const auto again = recover(disk, {}, i > 0);
        EXPECT_TRUE(again.has_value() || again.error().context.contains("the only member"))
            << again.error().to_string();
        disk.crash_process();
      }
      any_died = any_died || died;
      start(i, i == 0 ? Options{} : joining("n1:7"));
    }
    expect_served(17);
    crash_all();
  }
  EXPECT_GT(step, 10U);
}

TEST_F(SurvivorKeyspaces, DamagedDataCostsOnlyTheEntriesThatNeedIt) {
  start_cluster();
  create_filled(17, R"("partition":"range")");
  create_filled(18, R"("partition":"range")");
  fill(0, 1);
  ASSERT_EQ(add(0, 17, "after the checkpoint", 1), 1);
  wait(Duration::seconds(1));
  const model::ShardId damaged = pieces(0).front();
  auto ranges = machines_[0]->node->store()->find(damaged)->state_machine().ranges();
  std::string database_0;
  kv::append_u32(database_0, 1);
  ranges.push_back(
      {.family = port::Family::data, .lower = database_0, .upper = database_0 + '\xff'});
  wrap_engine_ = [ranges](EnginePointer engine) {
    auto spoiled = std::make_unique<store::testing::SlowEngine>(std::move(engine));
    spoiled->spoil(ranges);
    return spoiled;
  };
  crash_all();
  ASSERT_NO_FATAL_FAILURE(recover_first());
  EXPECT_THAT(gaps_.lost_entries,
              ::testing::ElementsAre(::testing::Key(model::kMetaShard), ::testing::Key(damaged)));
  expect_served(18);
}

TEST_F(SurvivorKeyspaces, AContributedDirectoryCanOnlyJoin) {
  die_with_data({});
  ASSERT_TRUE(recover(*machines_[1]->disk, {}, /*contributes=*/true).has_value());
  machines_[1]->crash();
  EXPECT_THAT(recover(*machines_[1]->disk).error().context, ::testing::HasSubstr("--contribute"));
  machines_[1]->crash();
  const base::Status started = machines_[1]->start(member(), 1);
  ASSERT_FALSE(started.has_value());
  EXPECT_THAT(started.error().context, ::testing::HasSubstr("start with --join"));
}

}  // namespace
}  // namespace ostraka::node::testing
