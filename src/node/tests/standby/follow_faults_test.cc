// Tests that following resumes after crashes, and stops when it must.
#include "cluster/link/resp_link.h"
#include "cluster/standby/parts.h"
#include "cluster/standby/source/confirmation.h"
#include "cluster/standby/source/messages.h"
#include "codec/changes/change.h"
#include "codec/standby/export_changes.h"
#include "codec/standby/steps.h"
#include "node/tests/standby/following_test.h"
#include "replication/replica_store/testing/slow_engine_test.h"
#include "storage/kv/state/stored_keys.h"

#include <memory>
#include <set>
#include <string_view>

namespace ostraka::node::testing {
namespace {

using standby::PartState;
using standby::Progress;
using ::testing::HasSubstr;

class FollowFaultsTest : public FollowingTest {
 protected:
  // One command that pushes this many thousand items.
  static std::string push_thousands(const std::string& key, int thousands) {
    return fmt::format(R"(EVAL "local t={{}} for i=1,1000 do t[i]=i end for i=1,{} do )"
                       R"(redis.call('rpush',KEYS[1],unpack(t)) end" 1 {})",
                       thousands, key);
  }
  static std::uint64_t applied_pieces(const Progress& record) {
    std::uint64_t pieces = 0;
    for (const standby::StagedChanges& staged : record.staged.keyspaces) {
      pieces += staged.applied;
    }
    return pieces;
  }
  void write_to_standby(const codec::Operation& operation) {
    codec::CommandBuilder command;
    command.add(operation);
    ASSERT_TRUE(ask(leader_of("b"), command).has_value());
  }
};

TEST_F(FollowFaultsTest, ResumesAfterALeaderCrashesAtEachStage) {
  start_clusters(3, 3);
  write(kOrders, {push_thousands("list", 24)});
  write(0, {"RPUSH small 1"});
  begin_following();
  const auto orders_is = [](PartState state, bool has_cursor) {
    return [=](const Progress& record) {
      return record.parts.size() == 2 && record.parts.back().state == state &&
             record.parts.back().copy_cursor.empty() != has_cursor;
    };
  };
  await_progress(orders_is(PartState::created, false));
  restart_leader("b");
  await_progress(orders_is(PartState::copying, true));
  const codec::Timestamp copied_at = progress().parts.back().copied_at;
  restart_leader("a");
  restart_leader("b");
  await_progress([](const Progress& record) { return record.is_consistent; });
  EXPECT_EQ(progress().parts.back().copied_at, copied_at) << "the copy began again";
  for (const char* const cluster : {"b", "a", "b"}) {
    ASSERT_TRUE(run_until([this] { return say(leader_of("a"), "LLEN list", kOrders)[0] != '-'; }));
    const codec::Timestamp applied = progress().applied;
    write(kOrders, {"MULTI", "RPUSH list x", "SELECT 0", "RPUSH small x", "EXEC"});
    await_progress([applied](const Progress& record) { return record.applied > applied; });
    restart_leader(cluster);
  }
  expect_equal({0, kOrders});
}

TEST_F(FollowFaultsTest, ACopyBeginsAgainWhenThePrimaryHasLostItsVersions) {
  start_clusters(1, 1);
  write(kOrders, {push_thousands("list", 12)});
  set_latency("a", "b", Duration::milliseconds(20));
  begin_following();
  await_progress([](const Progress& record) {
    return record.parts.size() == 2 && !record.parts.back().copy_cursor.empty();
  });
  const codec::Timestamp copied_at = progress().parts.back().copied_at;
  crash("b1");
  codec::CommandBuilder release;
  release.add(codec::export_lease(keyspace_in("a", "orders")->id, "standby", copied_at, 0));
  run_for(Duration::milliseconds(100));
  ASSERT_TRUE(ask("a1", release).has_value());
  write(kOrders, {"LPOP list"});
  run_for(Duration::seconds(3));
  start("b1");
  expect_equal({kOrders});
  EXPECT_GT(progress().parts.back().copied_at, copied_at);
}

TEST_F(FollowFaultsTest, ABacklogIsAppliedInSeveralTransactionsOfWholeTimestamps) {
  start_clusters(1, 1);
  follow();
  partition("a", "b");
  for (int i = 0; i < 4; ++i) {
    write(kOrders, {push_thousands("list", 1)});
  }
  heal("a", "b");
  std::set<std::int64_t> lengths;
  codec::CommandBuilder read;
  read.add({.code = codec::OpCode::element_count,
            .keyspace = keyspace_in("b", "orders")->id,
            .flags = codec::flags_for(codec::DataType::list),
            .key = "list"});
  // A read through the router may wait for the locks of all these transactions.
  const std::string command = read.take();
  store::Store& store = *machine("b1").node->store();
  for (const base::Instant end = scheduler_.now() + Duration::seconds(15); !lengths.contains(4'000);
       run_for(Duration::microseconds(100))) {
    ASSERT_LT(scheduler_.now(), end);
    for (const model::ShardId shard : store.shards()) {
      std::string results;
      kv::StateMachine& state = store.find(shard)->state_machine();
      if (codec::ResultValue length;
          state.read(command, results, nullptr, kv::IntentCheck::ignored).has_value() &&
          codec::ResultReader(results).take(length) && length.kind == codec::ValueKind::integer) {
        lengths.insert(length.integer);
      }
    }
  }
  EXPECT_GT(lengths.size(), 2U);
  EXPECT_THAT(lengths, ::testing::IsSubsetOf({0, 1'000, 2'000, 3'000, 4'000}));
}

TEST_F(FollowFaultsTest, TheSourceServesOnlyItsPairAndALimitedNumberOfRequests) {
  start_clusters(1, 1);
  follow();
  run_for(Duration::seconds(2));
  const Progress record = progress();
  crash("b1");
  run_for(Duration::seconds(1));
  const link::Login login;
  const auto link = link::make_resp_link(client_executor_, client_network_, login);
  link->set_addresses({"a1:6"});
  const auto call = [&](const standby::DataRequest& request, std::size_t times) {
    std::multiset<std::string_view> outcomes;
    for (std::size_t i = 0; i < times; ++i) {
      link->call(encode(request), scheduler_.now() + Duration::seconds(5),
                 [&outcomes](const base::Result<std::string>& reply) {
                   outcomes.insert(reply.has_value() ? "ok" : base::name_of(reply.error().code));
                 });
    }
    EXPECT_TRUE(run_until([&] { return outcomes.size() == times; }));
    return outcomes;
  };
  const standby::PullRequest pull{.parts = {{standby::kMetaPart, record.applied}},
                                  .after = changes::MergedRowId::end_of(record.applied)};
  const standby::PairId pair = record.pair;
  for (const standby::PairId other : {standby::PairId{.id = pair.id + 1, .term = pair.term},
                                      standby::PairId{.id = pair.id, .term = pair.term + 1}}) {
    EXPECT_EQ(call({.pair = other, .body = pull}, 1).count("identity_mismatch"), 1U);
  }
  const std::multiset<std::string_view> outcomes = call({.pair = pair, .body = pull}, 12);
  EXPECT_EQ(std::pair(outcomes.count("ok"), outcomes.count("busy")), std::pair(8UL, 4UL));
  const standby::ConfirmRequest late{.applied = 1, .consistent_below = model::kPartitionedFirst};
  EXPECT_EQ(call({.pair = pair, .body = late}, 1).count("ok"), 1U);
  const std::string stored = ask("a1", standby::confirmation_read_command()).value();
  EXPECT_EQ(standby::confirmation_of_results(stored).value().applied, record.applied);
}

TEST_F(FollowFaultsTest, ATimestampInStepsIsHiddenAndEndsWithoutThePrimary) {
  start_clusters(1, 1);
  create_keyspace("a1", R"("name":"other","database":18,"shards":1)");
  write(kOrders, {"MSET a 1 z 1"});
  follow();
  set_latency("a", "b", Duration::milliseconds(20));
  write(0, {"MULTI", push_thousands("list", 17), "SWAPDB 0 1", push_thousands("list", 17),
            "SWAPDB 0 2", "SELECT 17", "MSET a 2 z 2", "EXEC"});
  await_progress([](const Progress& record) { return record.staged.timestamp != 0; });
  ASSERT_FALSE(progress().staged.is_complete) << "one pull has carried the whole timestamp";
  restart("b1");
  await_progress([](const Progress& record) { return applied_pieces(record) >= 2; });
  partition("a", "b");
  codec::CommandBuilder read;
  read.add({.code = codec::OpCode::get, .keyspace = keyspace_in("b", "orders")->id, .key = "a"});
  EXPECT_EQ(ask("b1", read).error().code, base::ErrorCode::loading);
  ASSERT_NE(progress().staged.timestamp, 0);
  restart("b1");
  ASSERT_TRUE(run_until([this] { return say("b1", "MGET a z", kOrders) == "2 2"; }));
  EXPECT_EQ(pipeline("b1", 0, {"DBSIZE", "SELECT 1", "LLEN list", "SELECT 2", "LLEN list"}),
            (Names{"0", "OK", "17000", "OK", "17000"}));
  codec::CommandBuilder count;
  count.add({.code = codec::OpCode::count, .keyspace = model::kStandbyKeyspace});
  codec::ResultValue keys;
  const std::string counted = ask("b1", count).value();
  ASSERT_TRUE(codec::ResultReader(counted).take(keys));
  EXPECT_EQ(keys.integer, 1) << "only the progress record is left";
}

TEST_F(FollowFaultsTest, APromotionFinishesAFlushThatWasInterrupted) {
  start_clusters(1, 1);
  write(kOrders, {"MSET a 1 z 1"});
  follow();
  write(kOrders, {"MULTI", "SET early 1", "FLUSHDB", push_thousands("list", 9), "EXEC"});
  await_progress([](const Progress& record) { return applied_pieces(record) >= 1; });
  crash("a1");
  order("b", "standby/promote", Json::object());
  EXPECT_EQ(pipeline("b1", kOrders, {"KEYS *", "LLEN list"}), (Names{"list", "9000"}));
}

TEST_F(FollowFaultsTest, TheFirstCopyEndsIfItsLastHiddenKeyspaceIsDropped) {
  start_clusters(1, 1);
  write(0, {push_thousands("list", 24)});
  set_latency("a", "b", Duration::milliseconds(50));
  begin_following();
  await_progress([](const Progress& record) {
    return !record.parts.empty() && record.parts.front().copied_at != 0;
  });
  // These changes lie between the two copies, so database 0 becomes visible before "orders".
  for (int i = 0; i < 6; ++i) {
    write(0, {push_thousands("later", 1)});
  }
  await_progress([](const Progress& record) { return !record.visible_parts().empty(); });
  ASSERT_FALSE(progress().is_consistent);
  crash("b1");
  order("a", "keyspace/drop", {{"name", "orders"}});
  start("b1");
  ASSERT_NO_FATAL_FAILURE(await_state("following"));
  crash("a1");
  order("b", "standby/promote", Json::object());
  EXPECT_EQ(say("b1", "LLEN later"), "6000");
}

TEST_F(FollowFaultsTest, StopsWhenThePrimaryHasDroppedItsChangesAndKeepsItsCopy) {
  start_clusters(1, 1);
  write(kOrders, {"SET k 1"});
  follow({{"retention_ms", 10'000}});
  crash("b1");
  write(kOrders, {"SET k 2"});
  run_for(Duration::seconds(14));
  start("b1");
  await_state("stopped");
  EXPECT_THAT(standby_status().value("error", ""), HasSubstr("follow --discard"));
  restart("b1");
  await_state("stopped");
  EXPECT_EQ(say("b1", "GET k", kOrders), "1");
  follow({{"discard", true}});
  expect_equal({kOrders});
}

TEST_F(FollowFaultsTest, StopsAndHidesACopyThatHasDiverged) {
  start_clusters(1, 1);
  write(kOrders, {"RPUSH list a"});
  follow();
  std::string changes;
  codec::append_change(
      changes, {.kind = codec::ChangeKind::remove, .type = codec::DataType::list, .key = "list"});
  write_to_standby(codec::ApplyChangesStep{
      .keyspace = keyspace_in("b", "orders")->id, .key = "list", .changes = changes}
                       .encode());
  const codec::Timestamp applied = progress().applied;
  write(kOrders, {"RPUSH list b"});
  await_state("stopped");
  EXPECT_TRUE(progress().is_damaged);
  EXPECT_EQ(progress().applied, applied);
  EXPECT_TRUE(run_until([this] { return say("b1", "GET k").starts_with("-LOADING"); }));
}

TEST_F(FollowFaultsTest, ContinuesAfterItsOwnDiskReturnedDamagedData) {
  start_clusters(1, 1);
  follow();
  write(kOrders, {push_thousands("list", 24)});
  await_progress([](const Progress& record) { return record.staged.is_complete; });
  const standby::StagedChanges staged = progress().staged.keyspaces.front();
  std::string piece;
  kv::append_u32(piece, model::kStandbyKeyspace.value());
  kv::append_u32(piece, 0);  // the generation
  piece += fmt::format("piece:{}:{}", staged.keyspace.value(), staged.pieces - 1);
  bool is_flushed = false;  // otherwise the replay of the log would meet the damage first
  machine("b1").engine->flush([&is_flushed](const base::Status&) { is_flushed = true; });
  await_progress([&is_flushed](const Progress&) { return is_flushed; });
  machine("b1").wrap_engine = [piece](std::unique_ptr<port::Engine> engine) {
    auto damaged = std::make_unique<store::testing::SlowEngine>(std::move(engine));
    damaged->spoil({{.family = port::Family::data, .lower = piece, .upper = piece + '\0'}});
    return damaged;
  };
  restart("b1");
  run_for(Duration::seconds(3));
  EXPECT_THAT(http("b1", "GET", "/admin/standby"), HasSubstr("a damaged table"));
  machine("b1").wrap_engine = nullptr;
  restart("b1");
  write(kOrders, {"SET after damage"});
  expect_equal({kOrders});
}

TEST_F(FollowFaultsTest, StopsAfterAnUnsafeRecoveryOfOneOfItsShards) {
  start_cluster("a", 1);
  start_cluster("b", 5);
  create_keyspace("a1", R"("name":"orders","database":17,"partition":"range")");
  follow();
  const std::string leader = leader_of("b");
  const model::ShardId shard = router_of(leader).map().directory().shards.front().id;
  Names holders;
  for (const std::string& node : nodes_of("b")) {
    if (node != leader && machine(node).node->store()->find(shard) != nullptr) {
      holders.push_back(node);
    }
  }
  crash(holders.at(0));
  crash(holders.at(1));
  run_for(Duration::seconds(15));
  order("b", "shard/recover", {{"recover", true}});
  await_state("stopped");
  EXPECT_THAT(standby_status().value("error", ""), HasSubstr("unsafe recovery"));
}

TEST_F(FollowFaultsTest, AFenceRoundOvertakesAnEpochThatTheCounterHasLost) {
  start_clusters(1, 1);
  write(kOrders, {"MSET a 1 z 1"});
  follow();
  const std::uint64_t lost_epoch = progress().fence_epoch + 1'000'000'000;
  write_to_standby(codec::SetStandbyFenceStep{.keyspace = keyspace_in("b", "orders")->id,
                                              .position = "m",
                                              .epoch = lost_epoch,
                                              .mode = codec::StandbyMode::read_only}
                       .encode());
  write(kOrders, {"FLUSHDB"});
  expect_equal({kOrders});
  EXPECT_GT(progress().fence_epoch, lost_epoch);
}

TEST_F(FollowFaultsTest, OpeningTheProgressRecordShutsOutAnEarlierRun) {
  start_cluster("b", 1);
  standby::ProgressStore earlier(*machine("b1").executor, router_of("b1"));
  standby::ProgressStore later(*machine("b1").executor, router_of("b1"));
  std::vector<bool> outcomes;
  const auto note = [&outcomes](const base::Status& status) {
    outcomes.push_back(status.has_value());
  };
  const auto set_state = [](const char* state) {
    return [state](Progress& record) { record.role_state = state; };
  };
  port::TaskGroup tasks(*machine("b1").executor);
  tasks.spawn(earlier.open(), note);
  ASSERT_TRUE(run_until([&] { return outcomes.size() == 1; }));
  tasks.spawn(later.open(), note);
  ASSERT_TRUE(run_until([&] { return outcomes.size() == 2; }));
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::set, .keyspace = model::KeyspaceId(1), .key = "k"});
  tasks.spawn(earlier.write(set_state("earlier"), command.take()), note);
  ASSERT_TRUE(run_until([&] { return outcomes.size() == 3; }));
  EXPECT_EQ(outcomes, (std::vector{true, true, false}));
  EXPECT_TRUE(earlier.failure().has_value());
  EXPECT_EQ(progress().role_state, "");
  EXPECT_EQ(say("b1", "EXISTS k"), "0");
}

TEST_F(FollowFaultsTest, AProgressWriteOutlivesItsCancelledTask) {
  start_cluster("b", 1);
  standby::ProgressStore store(*machine("b1").executor, router_of("b1"));
  port::TaskGroup tasks(*machine("b1").executor);
  const auto expect_success = [](const base::Status& status) { EXPECT_TRUE(status.has_value()); };
  const auto append = [&](char letter) {
    tasks.spawn(store.write([letter](Progress& record) { record.role_state += letter; }),
                expect_success);
  };
  tasks.spawn(store.open(), expect_success);
  ASSERT_TRUE(run_until([&] { return tasks.empty(); }));
  append('a');
  append('b');
  run_for(Duration::microseconds(1));
  ASSERT_EQ(tasks.size(), 2U);
  tasks.cancel();
  append('c');
  ASSERT_TRUE(run_until([&] { return tasks.empty(); }));
  EXPECT_EQ(store.progress().role_state, "abc");
  EXPECT_EQ(progress().role_state, "abc");
}

}  // namespace
}  // namespace ostraka::node::testing
