// Tests online resharding during a backup, while a source transaction cannot finish, and while a
// target shard goes through unsafe recovery.
#include "codec/cluster/migration_fence.h"
#include "node/tests/fixtures/txn_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>

namespace ostraka::node::testing {
namespace {

using ::testing::AnyOf;
using ::testing::ElementsAre;
using ::testing::StartsWith;

using OverdueTransaction = PrepareWorldTest;
using BackupOfAShardedDatabase = PrepareWorldTest;

TEST_F(BackupOfAShardedDatabase, KeepsTheFormerKeyspaceUntilItsLeaseEnds) {
  ASSERT_TRUE(order_move("range"));
  ASSERT_TRUE(await_end_of_move());
  const model::KeyspaceId former = map().database(0)->id;
  const std::string part = std::to_string(former.value());
  const std::string fix = "OSTRAKA.BACKUP FIX 60000 1 0 " + part + " 0";
  const std::string timestamp = std::to_string(std::stoll(say(0, fix)));
  ASSERT_TRUE(order_move("whole"));
  ASSERT_TRUE(await_end_of_move());
  const std::string rows = "OSTRAKA.BACKUP ROWS " + part + " " + timestamp + " " + timestamp;
  EXPECT_THAT(say(0, rows + R"( "" "")"), ::testing::Not(StartsWith("-")));
  ASSERT_TRUE(run_until([&] { return map().keyspace(former) == nullptr; }, Duration::seconds(180)));
  for (const std::string& question :
       {fix, "OSTRAKA.BACKUP RENEW " + timestamp + " 0 " + part + " 0", rows + R"( "" "")"}) {
    EXPECT_THAT(say(0, question), StartsWith("-ERR not found")) << question;
  }
}

TEST_F(OverdueTransaction, PutsOffTheSwitchAndTheDatabaseServesMeanwhile) {
  const std::size_t lone = create_lone();  // the older keyspace decides
  ASSERT_TRUE(order_move("range"));
  ASSERT_TRUE(await_end_of_move());
  const std::size_t client = (lone + 1) % 3;
  const std::size_t other = (lone + 2) % 3;
  ASSERT_THAT(pipeline(client, {"SELECT 0", "SET a 1"}), ElementsAre("OK", "OK"));
  send(client, {"MOVE a 18"});
  run_until_prepared();
  for (const std::size_t i : {client, other}) {
    fabric_.partition(machines_[lone]->name, machines_[i]->name);
  }
  wait(Duration::seconds(4));

  ASSERT_TRUE(order_move("whole"));
  wait(Duration::seconds(4));
  ASSERT_NE(map().database(0), nullptr);
  EXPECT_EQ(map().database(0)->phase, model::MigrationPhase::emptying);
  EXPECT_THAT(pipeline(other, {"SELECT 0", "INCR n"}), ElementsAre("OK", "1"));

  fabric_.heal_all();
  ASSERT_TRUE(await_end_of_move());
  EXPECT_THAT(pipeline(other, {"GET n", "GET a", "SELECT 18", "GET a"}),
              AnyOf(ElementsAre("1", "1", "OK", ""), ElementsAre("1", "", "OK", "1")));
}

// Five nodes. Two that received the first keys of database 0 are lost while the last keys are
// copied. The third replica of that shard has received nothing.
class RecoveredTarget : public PrepareWorldTest {
 protected:
  static constexpr std::size_t kNodes = 5;
  static constexpr int kSmallKeys = 4;
  static constexpr int kLargeKeys = 24;

  struct Loss {
    std::array<std::size_t, 2> gone;
    std::size_t behind;
    model::ShardId shard;
  };

  void SetUp() override {
    for (std::size_t i = 0; i < kNodes; ++i) {
      Options options = member();
      options.cluster.push_back({.name = "n4", .address = "n4:7"});
      options.cluster.push_back({.name = "n5", .address = "n5:7"});
      start(i, std::move(options));
    }
    ASSERT_TRUE(run_until([this] {
      return leader().has_value() &&
             replica(*leader())->cluster_version() >= model::kClusterVersionResharding;
    }));
    controller_ = *leader();
    connect(controller_);
    ASSERT_EQ(say(0, "MSET a 1 b 2 c 3 d 4"), "OK");
    for (int i = 0; i < kLargeKeys; ++i) {
      say(0, "SETRANGE z" + std::to_string(i) + " 150000 x");
    }
    fabric_.options().bytes_per_ms = 1000;
    ASSERT_TRUE(order_move("range", R"(,"split_at":["b","c","d","e"])"));
    const std::optional<Loss> loss = choose_loss(map().shards(map().database(0)->id));
    ASSERT_TRUE(loss.has_value());
    lose(loss.value_or(Loss()));
  }

  // Chooses two nodes whose loss costs exactly one shard its quorum. That shard is not the last
  // one, and has no replica on the controller.
  [[nodiscard]] std::optional<Loss> choose_loss(std::span<const model::ShardRecord> shards) const {
    const auto has = [](const model::ShardRecord& shard, std::size_t machine) {
      return std::ranges::count(shard.replica_nodes, machine, machine_of) > 0;
    };
    for (const model::ShardRecord& shard : shards.first(shards.size() - 1)) {
      for (std::size_t i = 0; i < 3 && !has(shard, controller_); ++i) {
        const auto replica_node = [&](std::size_t at) {
          return machine_of(shard.replica_nodes[(i + at) % 3]);
        };
        if (std::ranges::count_if(shards, [&](const model::ShardRecord& each) {
              return has(each, replica_node(0)) && has(each, replica_node(1));
            }) == 1) {
          return Loss{.gone = {replica_node(0), replica_node(1)},
                      .behind = replica_node(2),
                      .shard = shard.id};
        }
      }
    }
    return std::nullopt;
  }

  virtual void lose(const Loss& loss) {
    for (const std::size_t i : loss.gone) {
      fabric_.partition(machines_[i]->name, machines_[loss.behind]->name);
    }
    ASSERT_TRUE(run_until([this] {
      return codec::decode_progress(map().database(0)->progress)
                 .value_or(codec::MigrationProgress())
                 .keys > kSmallKeys;
    }));
    for (const std::size_t i : loss.gone) {
      machines_[i]->crash();
    }
    log().lines.clear();
  }

  KeptLog& log() { return machines_[controller_]->log; }

  void recover() {
    bool has_begun = false;
    for (int tried = 0; tried < 100 && !has_begun; ++tried) {
      wait(Duration::milliseconds(200));
      has_begun = post(controller_, "shard/recover", R"({"recover":true,"force":true})")
                      .contains(R"("recovering":[{)");
    }
    ASSERT_TRUE(has_begun);
  }

  void expect_all_keys() {
    ASSERT_TRUE(await_end_of_move());
    EXPECT_EQ(log().count("begins again"), 1U);
    EXPECT_THAT(pipeline(0, {"MGET a b c d", "DBSIZE"}),
                ElementsAre("1 2 3 4", std::to_string(kSmallKeys + kLargeKeys)));
  }

  std::size_t controller_ = 0;
};

TEST_F(RecoveredTarget, IsFilledAgainThoughTheRunHasNoticedNothing) {
  recover();
  expect_all_keys();
  EXPECT_EQ(log().count("was interrupted"), 0U);
}

TEST_F(RecoveredTarget, IsFilledAgainByARunThatWouldGoOnWhereTheLastOneEnded) {
  ASSERT_TRUE(run_until([this] { return log().count("was interrupted") > 0; }));
  recover();
  expect_all_keys();
}

// The third replica has missed the opening instead, and the two are lost after the migration.
class RecoveredAfterTheSwitch : public RecoveredTarget {
 protected:
  void lose(const Loss& loss) override {
    ASSERT_TRUE(run_until([&] {
      replica::Replica* const behind = machines_[loss.behind]->node->store()->find(loss.shard);
      return behind != nullptr &&
             behind->state_machine().fenced_by(map().database(0)->id).has_value();
    }));
    for (const std::size_t i : loss.gone) {
      fabric_.partition(machines_[i]->name, machines_[loss.behind]->name);
    }
    ASSERT_TRUE(await_end_of_move());
    for (const std::size_t i : loss.gone) {
      machines_[i]->crash();
    }
  }
};

TEST_F(RecoveredAfterTheSwitch, OpensItsFence) {
  recover();
  EXPECT_TRUE(run_until([this] { return say(0, "MSET a 5 b 6 c 7 d 8") == "OK"; }));
}

}  // namespace
}  // namespace ostraka::node::testing
