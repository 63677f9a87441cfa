// Tests what clients and operators see while a keyspace is copied into new shards, or replaced.
#include "node/tests/fixtures/txn_world_test.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace ostraka::node::testing {
namespace {

using ::testing::AllOf;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

constexpr const char* kSlowCopy = R"("partition":"slots","copy_rate":1024)";
constexpr int kLargeHashFields = 300;

class Conversion : public PrepareWorldTest {
 protected:
  // With kSlowCopy, copying these takes minutes.
  void fill_pages() {
    for (int i = 0; i < 3; ++i) {
      ASSERT_EQ(say(0, set_long_string(fmt::format("a{}", i), 300'001)), "OK");
    }
  }
  // With slow_links(), copying it takes seconds.
  void fill_large_hash() {
    for (int i = 0; i < kLargeHashFields; ++i) {
      ASSERT_EQ(say(0, fmt::format("HSET a0 f{} {}", i, std::string(30'000, 'v'))), "1");
    }
  }
  void slow_links() {
    for (const auto& from : machines_) {
      for (const auto& to : machines_) {
        if (from != to) {
          fabric_.set_latency(from->name, to->name, Duration::milliseconds(15));
        }
      }
    }
  }
  // As the controller's node sees it, which is the first to know.
  bool is_switching() {
    return machines_[*leader()]->node->router()->map().database(17)->phase ==
           model::MigrationPhase::handing_back;
  }
  std::size_t keyspace_count() { return map().directory().keyspaces.size(); }
  std::string show() { return post(*leader(), "keyspace/show", R"({"name":"o"})"); }
  std::string replace_with(const std::string& other) {
    return post(*leader(), "keyspace/replace", change_of("o", R"("with":")" + other + '"'));
  }
  void create_other() {
    create(R"("name":"restored","database":18)");
    const std::size_t client = connect(0);
    ASSERT_TRUE(run_until([&] { return say(client, "SELECT 18") == "OK"; }));
    ASSERT_EQ(say(client, "MSET a restored r 1"), "OK");
  }
};

TEST_F(Conversion, EveryTypeAndEveryConnectionSurvivesEachChange) {
  ASSERT_THAT(pipeline(0, {"SET a 1 EX 1000", "HSET b f v", "RPUSH c x y", "ZADD d 1 m",
                           "XADD e 1-1 f v", "SETRANGE long 200000 x"}),
              Each(Not(StartsWith("-"))));
  for (const char* fields : kConversions) {
    send(1, {"BLPOP queue 0"});
    convert(fields);
    EXPECT_THAT(pipeline(2, {"GET a", "HGET b f", "LRANGE c 0 -1", "ZSCORE d m", "XLEN e",
                             "STRLEN long", "EXPIRE a 1000 XX", "DBSIZE", "RPUSH queue job"}),
                ElementsAre("1", "v", "x y", "1", "1", "200001", "1", "6", "1"))
        << fields;
    EXPECT_THAT(answers(1, 1), ElementsAre("queue job"));
  }
  EXPECT_TRUE(run_until([this] { return keyspace_count() == 1 && pieces(0).size() == 2; }))
      << "the former shards are dropped";
}

TEST_F(Conversion, KeepsTheSettingsThatTheRequestDoesNotName) {
  ASSERT_THAT(alter(R"("reads":"latency","history_ms":60000,"split_bytes":123456789)"),
              HasSubstr(" 200 "));
  ASSERT_THAT(alter(R"("maxmemory":100000000)"), HasSubstr(" 200 "));
  convert(R"("engine":"zab")");
  EXPECT_THAT(show(), AllOf(HasSubstr(R"("reads":"latency")"), HasSubstr(R"("history_ms":60000)"),
                            HasSubstr("123456789"), HasSubstr(R"("maxmemory":100000000)"),
                            HasSubstr(R"("partition":"range")"), HasSubstr(R"("database":17)")));
  EXPECT_EQ(map().shards(map().database(17)->id).size(), 4U);
  const model::KeyspaceId converted = map().database(17)->id;
  ASSERT_THAT(alter(R"("engine":"zab","partition":"range")"), Not(HasSubstr(R"("move")")));
  EXPECT_EQ(map().database(17)->id, converted) << "repeating the request copies nothing";
}

TEST_F(Conversion, TheSizeLimitHoldsInTheNewShards) {
  ASSERT_THAT(alter(R"("maxmemory":40000)"), HasSubstr(" 200 "));
  convert(R"("partition":"slots","shards":1)");
  EXPECT_TRUE(run_until(
      [this] { return say(0, "SET big " + std::string(50'000, 'x')).starts_with("-OOM"); }));
  post(0, "store/add", R"({"name":"cold","url":"s3://bucket"})");
  EXPECT_THAT(alter(R"("storage":"shared","store":"cold")"), Not(HasSubstr(" 200 ")));
}

TEST_F(Conversion, TheCopiedKeysCountTowardsTheSizeLimit) {
  ASSERT_THAT(alter(R"("maxmemory":100000000)"), HasSubstr(" 200 "));
  fill_pages();
  convert(R"("partition":"slots","copy_rate":300000)");  // the shares arrive before most keys
  EXPECT_TRUE(run_until([this] { return say(0, "INFO").contains("used_memory_database:9000"); }));
}

TEST_F(Conversion, IncrementsDuringTheChangeAreNeitherLostNorRefused) {
  int acknowledged = 0;
  for (const char* fields : kConversions) {
    const model::KeyspaceId before = map().database(17)->id;
    ASSERT_THAT(alter(fields), HasSubstr(" 200 "));
    for (int after_switch = 0; after_switch < 5;) {
      const std::string count = std::to_string(++acknowledged);
      const auto client = static_cast<std::size_t>(acknowledged % 3);
      ASSERT_EQ(pipeline(client, {"MULTI", "INCR a", "INCR d", "EXEC"}).back(),
                count + " " + count);
      after_switch += map().database(17)->id == before ? 0 : 1;
    }
    await_conversion();
  }
}

TEST_F(Conversion, CommandsThatAreTooLateForTheOldShardsGoToTheNewOnes) {
  const std::size_t late = (*leader() + 1) % 3;
  send(late, {"INCR a", "EVAL \"return redis.call('INCR','a')\" 1 a", "DBSIZE"});
  scheduler_.pause(machines_[late]->executor->owner(), scheduler_.now() + Duration::seconds(4));
  convert(R"("partition":"slots")");
  EXPECT_THAT(answers(late, 3), ElementsAre("1", "2", "1"));
}

TEST_F(Conversion, AConnectionDoesNotFollowIntoANewKeyspaceWithItsNumber) {
  convert(R"("partition":"slots")");
  ASSERT_THAT(post(0, "keyspace/drop", R"({"name":"o"})"), HasSubstr(" 200 "));
  create(R"("name":"o","database":17)");
  convert(R"("partition":"range")");
  EXPECT_THAT(say(1, "SET a 1"), HasSubstr("was dropped"));
}

TEST_F(Conversion, AScanCursorIsRefusedOnlyInAnotherOrder) {
  say(0, "MSET a 1 b 1 y 1 z 1");
  const auto cursor_behind_two = [this] {
    const std::string page = say(0, "SCAN 0 COUNT 2");
    return page.substr(0, page.find(' '));
  };
  const std::string by_range = cursor_behind_two();
  convert(R"("split_at":["x"])");
  EXPECT_THAT(say(1, "SCAN " + by_range), Not(StartsWith("-")));
  convert(R"("partition":"slots")");
  EXPECT_THAT(say(1, "SCAN " + by_range), StartsWith("-ERR invalid cursor"));
  const std::string by_slots = cursor_behind_two();
  convert(R"("partition":"range")");
  EXPECT_THAT(say(1, "SCAN " + by_slots), StartsWith("-ERR invalid cursor"));
}

TEST_F(Conversion, ShowsItsProgressAndCanBeCancelled) {
  fill_pages();
  const model::KeyspaceRecord before = *map().database(17);
  ASSERT_THAT(alter(kSlowCopy), HasSubstr(R"("step":"copying")"));
  ASSERT_TRUE(run_until([this] { return !show().contains(R"("keys":0)"); }));
  EXPECT_THAT(alter(kSlowCopy), HasSubstr(R"("step":"copying")")) << "a repetition changes nothing";
  EXPECT_THAT(alter(R"("engine":"zab")"), HasSubstr("another change of 'o' is running"));
  EXPECT_THAT(alter(R"("replicas":1)"), HasSubstr("change this setting afterwards"));
  const std::string target = map().keyspace(map().database(17)->succession.target)->name;
  EXPECT_THAT(post(0, "keyspace/drop", R"({"name":")" + target + R"("})"), HasSubstr("--cancel"));
  ASSERT_THAT(alter(R"("cancel":true)"), HasSubstr("clearing up"));
  await_conversion();
  EXPECT_EQ(*map().database(17), before);
  EXPECT_EQ(keyspace_count(), 1U);
  EXPECT_THAT(alter(R"("cancel":true)"), HasSubstr("is not being copied"));
  convert(R"("partition":"slots")");
  EXPECT_EQ(say(1, "STRLEN a2"), "300001");
}

TEST_F(Conversion, CanBeCancelledAtAnyStepOfTheCutover) {
  slow_links();
  int count = 0;
  int cancelled = 0;
  for (int delay_ms = 0; delay_ms <= 400; delay_ms += 80) {
    const model::KeyspaceId before = map().database(17)->id;
    ASSERT_THAT(alter(fmt::format(R"("partition":"slots","shards":{})", 2 + count)),
                HasSubstr(" 200 "));
    ASSERT_TRUE(run_until([this] { return is_switching(); }));
    wait(Duration::milliseconds(delay_ms));
    const bool is_cancelled = alter(R"("cancel":true)").contains(" 200 ");
    await_conversion();
    EXPECT_EQ(map().database(17)->id == before, is_cancelled) << delay_ms;
    cancelled += is_cancelled ? 1 : 0;
    EXPECT_EQ(say(1, "INCR n"), std::to_string(++count));
  }
  EXPECT_GE(cancelled, 3);
}

// Database 18 has one replica, on the controller's node, and is copied to three.
class ConversionOfALostShard : public Conversion {
 protected:
  void SetUp() override {
    Conversion::SetUp();
    lost_ = create_lone();
    survivor_ = (lost_ + 1) % 3;
    post(0, "leader/transfer", R"({"to":")" + machines_[lost_]->name + R"("})");
    ASSERT_TRUE(run_until([this] { return leader() == lost_; }));
    ASSERT_THAT(pipeline(survivor_, {"SELECT 18", "SET a only"}), Each("OK"));
  }
  std::string change(const std::string& verb, const std::string& fields) {
    return post(*leader(), "keyspace/" + verb, change_of("lone", fields));
  }
  std::string show_lone() { return post(*leader(), "keyspace/show", R"({"name":"lone"})"); }
  void lose_and_cancel() {
    machines_[lost_]->crash();
    ASSERT_TRUE(run_until(
        [this] { return leader().has_value() && show_lone().contains("is unavailable"); }));
    ASSERT_THAT(change("alter", R"("cancel":true)"), HasSubstr(" 200 "));
  }
  bool serves_key() {
    return run_until([this] { return say(survivor_, "GET a") == "only"; }, Duration::seconds(90));
  }

  std::size_t lost_ = 0;
  std::size_t survivor_ = 0;
};

TEST_F(ConversionOfALostShard, ACancelledCopyIsKeptAndCanReplaceIt) {
  for (int i = 0; i < 3; ++i) {
    ASSERT_EQ(say(survivor_, set_long_string(fmt::format("b{}", i), 300'001)), "OK");
  }
  ASSERT_THAT(change("alter", kSlowCopy + std::string(R"(,"replicas":3)")), HasSubstr(" 200 "));
  ASSERT_TRUE(run_until([this] { return !show_lone().contains(R"("keys":0)"); }));
  const std::string copy = map().keyspace(map().database(18)->succession.target)->name;
  lose_and_cancel();
  ASSERT_THAT(show_lone(), HasSubstr("is kept as '" + copy));
  wait(Duration::seconds(31));  // the node may be removed only after this silence
  ASSERT_THAT(post(*leader(), "member/remove", R"({"name":")" + machines_[lost_]->name + R"("})"),
              HasSubstr(" 200 "));
  ASSERT_THAT(post(*leader(), "keyspace/replace", R"({"name":"lone","with":")" + copy + R"("})"),
              AllOf(HasSubstr("is an unfinished copy"), HasSubstr("'confirm'")));
  ASSERT_THAT(change("replace", R"("with":")" + copy + '"'), HasSubstr(" 200 "));
  EXPECT_TRUE(serves_key());
}

TEST_F(ConversionOfALostShard, ACancelledCopyStaysUnfinishedAfterAReplacement) {
  for (int i = 0; i < 3; ++i) {
    ASSERT_EQ(say(survivor_, set_long_string(fmt::format("b{}", i), 300'001)), "OK");
  }
  ASSERT_THAT(change("alter", kSlowCopy + std::string(R"(,"replicas":3)")), HasSubstr(" 200 "));
  ASSERT_TRUE(run_until([this] { return !show_lone().contains(R"("keys":0)"); }));
  const std::string copy = map().keyspace(map().database(18)->succession.target)->name;
  create(R"("name":"restored","database":19)");
  lose_and_cancel();
  wait(Duration::seconds(31));
  ASSERT_THAT(post(*leader(), "member/remove", R"({"name":")" + machines_[lost_]->name + R"("})"),
              HasSubstr(" 200 "));
  ASSERT_THAT(change("replace", R"("with":"restored")"), HasSubstr(" 200 "));
  ASSERT_TRUE(
      run_until([this] { return say(survivor_, "SET r 1") == "OK"; }, Duration::seconds(90)));
  EXPECT_THAT(post(*leader(), "keyspace/replace", R"({"name":"lone","with":")" + copy + R"("})"),
              AllOf(HasSubstr("is an unfinished copy"), HasSubstr("'confirm'")));
}

TEST_F(ConversionOfALostShard, ANewControllerKeepsACancelledCopy) {
  for (int i = 0; i < 3; ++i) {
    ASSERT_EQ(say(survivor_, set_long_string(fmt::format("b{}", i), 300'001)), "OK");
  }
  ASSERT_THAT(change("alter", kSlowCopy + std::string(R"(,"replicas":3)")), HasSubstr(" 200 "));
  ASSERT_TRUE(run_until([this] { return !show_lone().contains(R"("keys":0)"); }));
  const model::KeyspaceId copy = map().database(18)->succession.target;
  ASSERT_NE(map().keyspace(copy), nullptr);
  machines_[lost_]->crash();
  ASSERT_TRUE(run_until([this] {
    return leader().has_value() && change("alter", R"("cancel":true)").contains(" 200 ");
  }));
  wait(Duration::seconds(5));
  EXPECT_NE(map().keyspace(copy), nullptr);
}

class ConversionInTheLastRelease : public ConversionOfALostShard {
 protected:
  ConversionInTheLastRelease() { cluster_version_ = model::ClusterVersion(6); }
};

TEST_F(ConversionInTheLastRelease, TheCancelledCopyCannotBeDropped) {
  for (int i = 0; i < 3; ++i) {
    ASSERT_EQ(say(survivor_, set_long_string(fmt::format("b{}", i), 300'001)), "OK");
  }
  ASSERT_THAT(change("alter", kSlowCopy + std::string(R"(,"replicas":3)")), HasSubstr(" 200 "));
  ASSERT_TRUE(run_until([this] { return !show_lone().contains(R"("keys":0)"); }));
  const std::string copy = map().keyspace(map().database(18)->succession.target)->name;
  lose_and_cancel();
  EXPECT_THAT(post(*leader(), "keyspace/drop", R"({"name":")" + copy + R"("})"),
              HasSubstr("needs cluster version 7"));
}

TEST_F(ConversionOfALostShard, ACompleteCopyServesDespiteACancellation) {
  slow_links();
  ASSERT_THAT(change("alter", R"("partition":"slots","shards":1,"replicas":3)"),
              HasSubstr(" 200 "));
  ASSERT_TRUE(run_until(
      [this] { return map().database(18)->phase == model::MigrationPhase::handing_back; }));
  const model::KeyspaceId target = map().database(18)->succession.target;
  const model::ShardId shard = map().shards(target).front().id;
  const auto has_opened = [&](const auto& machine) {
    replica::Replica* const replica =
        machine->node == nullptr ? nullptr : machine->node->store()->find(shard);
    return replica != nullptr && replica->leads() &&
           !replica->state_machine().fenced_by(target).has_value();
  };
  ASSERT_TRUE(run_until([&] { return std::ranges::any_of(machines_, has_opened); }));
  lose_and_cancel();
  EXPECT_TRUE(serves_key());
}

TEST_F(Conversion, WaitsAndSaysWhyWhileALargeKeyIsRenamed) {
  fill_large_hash();
  slow_links();
  const model::KeyspaceId before = map().database(17)->id;
  ASSERT_THAT(alter(R"("partition":"slots")"), HasSubstr(" 200 "));
  // A rename can cut the first pass short. The cutover that follows is postponed after 500 ms.
  int paused = 0;
  for (int i = 0; i < 40; ++i) {
    const base::Instant sent_at = scheduler_.now();
    ASSERT_EQ(say(0, i % 2 == 0 ? "RENAME a0 a1" : "RENAME a1 a0"), "OK");
    ASSERT_LT(scheduler_.now() - sent_at, Duration::seconds(1));
    paused += scheduler_.now() - sent_at > Duration::milliseconds(300) ? 1 : 0;
    wait(Duration::milliseconds(500));
  }
  EXPECT_LE(paused, 2);
  EXPECT_EQ(map().database(17)->id, before);
  EXPECT_THAT(show(), HasSubstr("as fast as it is copied"));
  await_conversion();
  EXPECT_NE(map().database(17)->id, before);
  EXPECT_EQ(say(1, "HLEN a0"), std::to_string(kLargeHashFields));
}

TEST_F(Conversion, TheSourceServesAgainIfTheLastPassIsLarge) {
  fill_large_hash();
  slow_links();
  const model::KeyspaceId before = map().database(17)->id;
  const std::size_t late = (*leader() + 1) % 3;
  ASSERT_THAT(alter(R"("partition":"slots")"), HasSubstr(" 200 "));
  ASSERT_TRUE(run_until([this] { return is_switching(); }));
  ASSERT_EQ(say(late, "RENAME a0 a1"), "OK");
  wait(Duration::milliseconds(200));
  const base::Instant sent_at = scheduler_.now();
  EXPECT_EQ(say(late, "HSET a1 last 1"), "1");
  EXPECT_LT(scheduler_.now() - sent_at, Duration::seconds(1));
  EXPECT_EQ(map().database(17)->id, before);
  await_conversion();
  EXPECT_NE(map().database(17)->id, before);
  EXPECT_THAT(pipeline(1, {"HLEN a1", "HGET a1 last", "EXISTS a0"}),
              ElementsAre(std::to_string(kLargeHashFields + 1), "1", "0"));
}

TEST_F(Conversion, AMergeOfTheFormerShardsFailsInsteadOfWaiting) {
  ASSERT_THAT(alter(R"("history_ms":3600000)"), HasSubstr(" 200 "));
  const model::ShardId former = map().shards(map().database(17)->id).front().id;
  EXPECT_THAT(post(*leader(), "shard/merge", fmt::format(R"({{"shard":{}}})", former.value())),
              HasSubstr(" 200 "));
  convert(R"("partition":"slots")");
  EXPECT_TRUE(
      run_until([this] { return ask(0, "GET", "shards").contains("moved, to other shards"); }));
}

// A source refuses splits, and a shard that waits for its split is never repaired or moved.
TEST_F(Conversion, APendingSplitEndsBeforeTheSourceIsFenced) {
  ASSERT_THAT(alter(R"("history_ms":3600000)"), HasSubstr(" 200 "));
  create_other();
  for (const bool replaces : {false, true}) {
    const model::KeyspaceId source = map().database(17)->id;
    const std::size_t shards = map().shards(source).size();
    ASSERT_THAT(post(*leader(), "shard/split",
                     fmt::format(R"({{"shard":{},"at":"a"}})", map().shards(source)[0].id.value())),
                HasSubstr(" 200 "));
    ASSERT_THAT(replaces ? replace_with("restored") : alter(R"("split_at":["m"])"),
                HasSubstr(" 200 "));
    EXPECT_TRUE(run_until([&] {
      return map().database(17)->id != source && map().shards(source).size() == shards + 1 &&
             std::ranges::none_of(map().directory().shards, &model::ShardRecord::expected);
    })) << replaces;
  }
}

TEST_F(Conversion, OnlyThePlacementOfTheFormerShardsCanChange) {
  ASSERT_THAT(alter(R"("history_ms":3600000)"), HasSubstr(" 200 "));
  const model::KeyspaceId former = map().database(17)->id;
  convert(R"("partition":"slots")");
  const auto alter_former = [&](const char* fields) {
    return post(0, "keyspace/alter", change_of(map().keyspace(former)->name, fields));
  };
  EXPECT_THAT(alter_former(R"("history_ms":0)"), HasSubstr("except for its placement"));
  ASSERT_THAT(alter_former(R"("replicas":1)"), HasSubstr(" 200 "));
  EXPECT_TRUE(run_until([&] { return map().shards(former).front().replica_nodes.size() == 1; },
                        Duration::seconds(60)));
}

TEST_F(Conversion, TheFormerShardsFollowTheKeyspacesPlacement) {
  ASSERT_THAT(alter(R"("history_ms":3600000)"), HasSubstr(" 200 "));
  const model::KeyspaceId former = map().database(17)->id;
  convert(R"("partition":"slots")");
  ASSERT_THAT(alter(R"("replicas":1,"split_ops":7,"confirm":true)"), HasSubstr(" 200 "));
  EXPECT_TRUE(run_until([&] { return map().shards(former).front().replica_nodes.size() == 1; },
                        Duration::seconds(60)));
  EXPECT_NE(map().keyspace(former)->split_ops, 7U);
}

TEST_F(Conversion, DroppingTheKeyspaceDropsItsUnfinishedCopy) {
  fill_pages();
  ASSERT_THAT(alter(kSlowCopy), HasSubstr(" 200 "));
  ASSERT_THAT(post(0, "keyspace/drop", R"({"name":"o"})"), HasSubstr(" 200 "));
  EXPECT_TRUE(run_until([this] { return keyspace_count() == 0 && pieces(0).empty(); }));
}

TEST_F(Conversion, ContinuesAfterAllNodesHaveCrashedAtAnyStep) {
  for (std::size_t step = 0; step < kConversions.size(); ++step) {
    ASSERT_EQ(say(clients_.size() - 1, "INCR n"), std::to_string(step + 1));
    const model::KeyspaceId before = map().database(17)->id;
    ASSERT_THAT(alter(kConversions.at(step)), HasSubstr(" 200 "));
    if (step > 0) {
      ASSERT_TRUE(run_until(
          [this] { return map().database(17)->phase == model::MigrationPhase::handing_back; }));
      wait(Duration::milliseconds(60 + (5 * static_cast<std::int64_t>(step))));
    }
    std::ranges::for_each(clients_, &RedisClient::close);
    for (std::size_t i = 0; i < 3; ++i) {
      machines_[i]->crash();
      start(i, member());
    }
    await_conversion();
    ASSERT_NE(map().database(17)->id, before);
    const std::size_t client = connect(0);
    ASSERT_TRUE(run_until([&] { return say(client, "SELECT 17") == "OK"; }));
  }
}

TEST_F(Conversion, AShardedDatabaseFrom0To15ChangesDirectly) {
  ASSERT_THAT(pipeline(0, {"SELECT 0", "MSET a 1 z 2"}), Each("OK"));
  for (const char* partition : {"range", "slots", "range", "whole"}) {
    ASSERT_TRUE(order_move(partition));
    ASSERT_TRUE(await_end_of_move());
    EXPECT_EQ(say(0, "MGET a z"), "1 2");
    EXPECT_THAT(post(0, "keyspace/show", R"({"name":"0"})"),
                HasSubstr(fmt::format(R"("partition":"{}")", partition)));
  }
}

TEST_F(Conversion, RefusesOtherKindsByName) {
  create(R"("name":"ring","database":20,"replication":"leaderless")");
  create(R"("name":"config","api":"etcd")");
  create(R"("name":"fast","database":21,"replication":"primary-backup","mode":"performance")");
  const auto refusal = [this](const char* name, const char* fields) {
    return post(0, "keyspace/alter", change_of(name, fields));
  };
  EXPECT_THAT(refusal("o", R"("replication":"leaderless")"), HasSubstr("a leaderless keyspace"));
  EXPECT_THAT(refusal("o", R"("replication":"multi-leader")"),
              HasSubstr("a multi-leader keyspace"));
  EXPECT_THAT(refusal("ring", R"("replication":"consensus")"), HasSubstr("a leaderless keyspace"));
  EXPECT_THAT(refusal("config", R"("engine":"zab")"), HasSubstr("an etcd keyspace"));
  EXPECT_THAT(refusal("fast", R"("replication":"chain")"), HasSubstr("performance mode"));
  EXPECT_THAT(refusal("o", R"("replication":"primary-backup","mode":"performance")"),
              HasSubstr("performance mode"));
  EXPECT_THAT(refusal("o", R"("engine":"zab","api":"etcd")"), HasSubstr("cannot change"));
  EXPECT_THAT(refusal("o", R"("engine":"zab","changes_ms":1000)"), HasSubstr("set it separately"));
  EXPECT_THAT(refusal("o", R"("store":"nowhere")"), HasSubstr("nowhere"));
  for (const char* other : {"ring", "config", "fast", "o", "absent"}) {
    EXPECT_THAT(replace_with(other), Not(HasSubstr(" 200 "))) << other;
  }
  EXPECT_EQ(keyspace_count(), 4U);
}

TEST_F(Conversion, ADryRunReportsTheSpaceAndAWeakerGuaranteeNeedsConfirmation) {
  const std::string weaker = R"("replication":"primary-backup","mode":"availability")";
  EXPECT_THAT(alter(weaker + R"(,"dry_run":true)"),
              AllOf(HasSubstr(R"("disk_bytes")"), HasSubstr(R"("needs_confirmation":true)")));
  EXPECT_THAT(post(0, "keyspace/alter", R"({"name":"o",)" + weaker + "}"), HasSubstr("weakens"));
  EXPECT_EQ(keyspace_count(), 1U);
}

TEST_F(Conversion, IsRefusedIfTheDisksCannotHoldTheCopy) {
  fill_pages();
  const auto& disk = machines_[2]->disk;
  disk->set_capacity(disk->used_bytes() + (disk->used_bytes() / 10));
  EXPECT_TRUE(run_until(
      [this] { return alter(R"("partition":"slots","dry_run":true)").contains("do not fit"); }));
  EXPECT_THAT(alter(R"("partition":"slots")"), HasSubstr("do not fit"));
  EXPECT_THAT(alter(R"("partition":"slots","replicas":1,"dry_run":true)"), HasSubstr(" 200 "));
}

TEST_F(Conversion, AReplacementServesOtherDataUnderTheSameNameAndCanBeUndone) {
  ASSERT_EQ(say(0, "SET a original"), "OK");
  create_other();
  const std::string former = fmt::format("o~{}", map().database(17)->id.value());
  ASSERT_THAT(replace_with("restored"), HasSubstr(former));
  await_conversion();
  EXPECT_THAT(pipeline(1, {"MGET a r", "SET later 1", "SELECT 18"}),
              ElementsAre("restored 1", "OK", StartsWith("-ERR")));
  wait(Duration::seconds(30));
  EXPECT_THAT(show(), HasSubstr(former));

  const std::string undone = fmt::format("o~{}", map().database(17)->id.value());
  ASSERT_THAT(replace_with(former), HasSubstr(" 200 "));
  await_conversion();
  EXPECT_THAT(pipeline(2, {"GET a", "DBSIZE", "SET b 1"}), ElementsAre("original", "1", "OK"));
  ASSERT_THAT(post(0, "keyspace/drop", R"({"name":")" + undone + R"("})"), HasSubstr(" 200 "));
  EXPECT_TRUE(run_until([this] { return keyspace_count() == 1; }));
  EXPECT_EQ(say(2, "GET a"), "original");
}

TEST_F(Conversion, ALateWriteGoesToTheReplacement) {
  create_other();
  const std::size_t late = (*leader() + 1) % 3;
  send(late, {"APPEND a +late"});
  scheduler_.pause(machines_[late]->executor->owner(), scheduler_.now() + Duration::seconds(4));
  ASSERT_THAT(replace_with("restored"), HasSubstr(" 200 "));
  await_conversion();
  answers(late, 1);
  EXPECT_EQ(say(*leader(), "GET a"), "restored+late");
}

TEST_F(Conversion, TheFormerShardsStayForTheHistoryRetention) {
  ASSERT_THAT(alter(R"("history_ms":20000)"), HasSubstr(" 200 "));
  convert(R"("partition":"slots")");
  wait(Duration::seconds(15));
  EXPECT_THAT(show(), HasSubstr("kept for backups"));
  EXPECT_TRUE(run_until([this] { return keyspace_count() == 1; }, Duration::seconds(60)));
}

}  // namespace
}  // namespace ostraka::node::testing
