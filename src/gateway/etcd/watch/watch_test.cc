// Tests each of etcd's watch behaviours, and the hub's limits.
#include "gateway/etcd/watch/hub_world_test.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>

namespace ostraka::gateway::etcd_api::watch {
namespace {

TEST(Watch, FromNowGetsLaterEventsOfItsRangeThroughItsFilters) {
  HubWorld world;
  world.put("a");
  FakeCall& call = world.open();
  world.create(call, {.key = "a"});
  world.create(
      call, {.key = "a", .range_end = "c", .filters = {etcd::FilterType::no_put}, .prev_kv = true});
  world.create(
      call,
      {.key = "b", .range_end = std::string(1, '\0'), .filters = {etcd::FilterType::no_delete}});
  call.half_close();
  EXPECT_EQ(world.heard(call), "0@2 created; 1@2 created; 2@2 created");
  world.put("a");
  EXPECT_EQ(world.heard(call), "0@3 +a3");
  world.put("b");
  world.put("c");
  EXPECT_EQ(world.heard(call), "2@5 +b4 +c5");
  world.remove("a", "z");
  EXPECT_EQ(world.heard(call), "0@6 -a6; 1@6 -a6<3 -b6<4");
}

TEST(Watch, IdsAreChosenRefusedAndCanceledAsInEtcd) {
  HubWorld world;
  FakeCall& call = world.open();
  world.create(call, {.key = "a", .watch_id = 1});
  world.create(call, {.key = "a"});
  world.create(call, {.key = "a"});
  EXPECT_EQ(world.heard(call), "1@1 created; 0@1 created; 2@1 created");
  world.create(call, {.key = "a", .watch_id = 2});
  EXPECT_EQ(world.heard(call),
            "-1@1 created canceled mvcc: duplicate watch ID provided on the WatchStream");
  world.create(call, {.key = "b", .range_end = "b"});
  EXPECT_EQ(world.heard(call), "-1@1 created canceled mvcc: watcher range is empty");
  world.create(call, {.key = "b", .start_revision = -1});
  EXPECT_EQ(world.heard(call),
            "-1@1 created canceled etcdserver: mvcc: required revision has been compacted");
  for (const std::int64_t id : {1, 1, 9, 2}) {
    world.send(call, {.request = etcd::WatchCancelRequest{.watch_id = id}});
  }
  world.put("a");
  EXPECT_EQ(world.heard(call), "1@1 canceled; 2@1 canceled; 0@2 +a2");
  call.write("\xff");
  world.run();
  EXPECT_EQ(call.status.value().code, status_of(etcd::Error::malformed).code);
}

TEST(Watch, ADeniedWatchGetsTheReasonThatClientsMatch) {
  HubWorld world;
  FakeCall& call = world.open("ann");
  world.fail(CommandKind::check_watch, {.refusal = etcd::Error::permission_denied});
  world.create(call, {.key = "a"});
  world.put("a");
  EXPECT_EQ(world.router.seen.front().user, "ann");
  EXPECT_EQ(world.heard(call),
            "-1@1 created canceled rpc error: code = PermissionDenied desc = etcdserver: "
            "permission denied");
  world.fail(CommandKind::check_watch, {.refusal = etcd::Error::invalid_auth_token});
  world.create(call, {.key = "a"});
  EXPECT_EQ(world.heard(call),
            "-1@2 created canceled rpc error: code = Unauthenticated desc = etcdserver: invalid "
            "auth token");
}

TEST(Watch, StartsAtTheCompactedRevisionButNotBelowIt) {
  HubWorld world;
  world.watch({.key = "a", .prev_kv = true});  // the recent changes must not alter the results
  world.put("a");
  world.remove("a");
  world.put("a");
  world.run();
  world.compact(3);
  FakeCall& call = world.open();
  world.create(call, {.key = "a", .start_revision = 3, .prev_kv = true});
  world.create(call, {.key = "a", .start_revision = 2});
  EXPECT_EQ(world.heard(call), "0@4 created; 0@4 -a3 +a4; 1@4 created; 1@0 canceled compacted 3");
}

TEST(Watch, AFutureRevisionWithholdsEventsAndProgress) {
  HubWorld world({.progress_interval = Duration::seconds(1)});
  FakeCall& call = world.watch({.key = "a", .start_revision = 3, .progress_notify = true});
  world.put("a");
  world.ask_progress(call);
  world.run(Duration::seconds(3));
  EXPECT_EQ(world.heard(call), "");
  world.put("a");
  world.ask_progress(call);
  EXPECT_EQ(world.heard(call), "0@3 +a3; -1@3");
}

TEST(Watch, ProgressWaitsForTheFeedAndForSlowWatches) {
  HubWorld world;
  FakeCall& empty = world.open();
  world.ask_progress(empty);
  EXPECT_EQ(world.heard(empty), "");
  FakeCall& call = world.watch({.key = "a"});
  world.fail(CommandKind::read_changes, {.is_held = true});
  world.put("a");
  world.ask_progress(call);
  EXPECT_EQ(world.heard(call), "");
  world.heal();
  EXPECT_EQ(world.heard(call), "0@2 +a2; -1@2");
  world.fail(CommandKind::read_changes, {.is_held = true});
  world.create(call, {.key = "a", .start_revision = 1});
  world.ask_progress(call);
  EXPECT_EQ(world.heard(call), "1@2 created");
  world.heal();
  EXPECT_EQ(world.heard(call), "1@2 +a2; -1@2");
}

TEST(Watch, PeriodicProgressGoesToIdleWatchesThatAskedForIt) {
  HubWorld world({.progress_interval = Duration::seconds(1)});
  FakeCall& call = world.watch({.key = "a", .progress_notify = true});
  world.create(call, {.key = "b", .progress_notify = true});
  world.create(call, {.key = "c"});
  world.put("a");
  world.run(Duration::seconds(1));
  EXPECT_EQ(world.heard(call), "1@1 created; 2@1 created; 0@2 +a2; 1@2");
  world.run(Duration::seconds(1));
  EXPECT_EQ(world.heard(call), "0@2; 1@2");
}

TEST(Watch, ARevisionLargerThanAStepIsSplitOnlyForFragments) {
  HubWorld world({.fragment_bytes = 900'000});
  for (const char* key : {"a", "b", "c", "d", "e"}) {
    world.put(key, std::string(400'000, 'x'));
  }
  FakeCall& whole = world.watch({.key = "a", .range_end = "z", .prev_kv = true});
  FakeCall& parts = world.watch({.key = "a", .range_end = "z", .prev_kv = true, .fragment = true});
  world.remove("a", "z");
  EXPECT_EQ(world.heard(whole), "0@7 -a7<2 -b7<3 -c7<4 -d7<5 -e7<6");
  EXPECT_GT(world.reads(), 1U);
  EXPECT_EQ(world.heard(parts), "0@7 fragment -a7<2 -b7<3; 0@7 fragment -c7<4 -d7<5; 0@7 -e7<6");
}

TEST(Watch, ASlowStreamHoldsNoEventsAndDelaysNoOther) {
  HubWorld world({.recent_bytes_max = 1000});
  FakeCall& slow = world.watch({.key = "a"});
  FakeCall& quick = world.watch({.key = "a"});
  slow.set_writable(false);
  std::string events;
  for (int revision = 2; revision <= 30; ++revision) {
    world.put("a");
    const std::string event = " +a" + std::to_string(revision);
    EXPECT_EQ(world.heard(quick), "0@" + std::to_string(revision) + event);
    events += event;
  }
  world.send(slow, {});
  EXPECT_TRUE(slow.is_paused());
  EXPECT_EQ(world.heard(slow), "");
  EXPECT_EQ(world.hub->stats().slow_watchers, 1U);
  EXPECT_LE(world.hub->stats().recent_bytes, 1000U);
  slow.set_writable(true);
  EXPECT_EQ(world.heard(slow), "0@30" + events);
  EXPECT_FALSE(slow.is_paused());
  EXPECT_EQ(world.hub->stats().slow_watchers, 0U);
}

TEST(Watch, ReadsOfHistoryAreBoundedAndSharedAmongStreams) {
  HubWorld world;
  world.put("a");
  world.fail(CommandKind::read_changes, {.is_held = true});
  FakeCall& greedy = world.open();
  for (int i = 0; i < 20; ++i) {
    world.create(greedy, {.key = "a", .start_revision = 1});
  }
  EXPECT_EQ(world.reads(), 2U);
  FakeCall& modest = world.watch({.key = "a", .start_revision = 1});
  for (int i = 0; i < 20; ++i) {
    world.watch({.key = "a", .start_revision = 1});
  }
  EXPECT_EQ(world.reads(), 8U);
  world.router.release();
  EXPECT_EQ(world.heard(modest), "0@2 +a2");
  world.heal();
  EXPECT_EQ(world.hub->stats().events_sent, 41U);
}

TEST(Watch, ReadsOncePerChangeForAllWatchersAndNeverWithoutWatchers) {
  HubWorld world;
  FakeCall& call = world.open();
  for (int i = 0; i < 50; ++i) {
    world.create(call, {.key = "a"});
  }
  world.run(Duration::seconds(9));
  EXPECT_EQ(world.reads(), 0U);
  world.put("a");
  world.run();
  EXPECT_EQ(world.reads(), 1U);
  EXPECT_EQ(world.hub->stats().events_sent, 50U);
  world.run(Duration::seconds(11));
  EXPECT_EQ(world.reads(), 2U);  // the safety timer
  call.cancel();
  world.run();
  world.put("a");
  world.run(Duration::seconds(30));
  EXPECT_EQ(world.reads(), 2U);
  EXPECT_EQ(world.hub->stats().recent_bytes, 0U);
}

TEST(Watch, ARevisionJumpCancelsWatchesAsCompacted) {
  HubWorld world;
  FakeCall& call = world.watch({.key = "a"});
  world.create(call, {.key = "a", .start_revision = 1001});
  call.responses.clear();
  const std::string load = etcd::encode(etcd::LoadRequest{.revision = 1000, .finish = true});
  world.router.execute(
      {.kind = CommandKind::load, .caller = {.is_internal = true}, .request = load});
  EXPECT_EQ(world.heard(call), "0@0 canceled compacted 1000");
  world.put("a");
  EXPECT_EQ(world.heard(call), "1@1001 +a1001");
}

TEST(Watch, OutlastsATimeWithoutALeader) {
  HubWorld world;
  FakeCall& call = world.watch({.key = "a"});
  world.router.fault = [](const etcd::Command&) {
    return Fault{.error = base::ErrorCode::no_leader};
  };
  world.put("a");
  world.create(call, {.key = "b"});
  world.run(Duration::seconds(20));
  EXPECT_EQ(world.heard(call), "");
  world.heal();
  world.run(Duration::seconds(1));
  const std::string heard = world.heard(call);
  EXPECT_TRUE(heard.contains("0@2 +a2") && heard.contains("1@2 created")) << heard;
}

TEST(Watch, ADroppedKeyspaceEndsStreamsAndWaits) {
  HubWorld world;
  FakeCall& call = world.watch({.key = "a"});
  bool is_done = false;
  const auto wait = world.hub->wait_for({.key = "b", .start_revision = 2}, [&] { is_done = true; });
  world.fail(CommandKind::read_changes, {.error = base::ErrorCode::not_found});
  world.put("a");
  world.run();
  EXPECT_NE(call.status.value().code, grpc::Code::ok);
  EXPECT_TRUE(is_done);
  EXPECT_EQ(world.hub->stats().watchers, 0U);
}

TEST(Watch, RefusesWatchesAboveTheLimits) {
  HubWorld world({.watchers_per_stream_max = 1, .watchers_max = 2, .watched_key_bytes_max = 20});
  FakeCall& first = world.watch({.key = "a"});
  world.create(first, {.key = "a"});
  EXPECT_TRUE(world.heard(first).contains("too many watches on this stream"));
  FakeCall& second = world.open();
  world.create(second, {.key = "a very long key"});
  EXPECT_TRUE(world.heard(second).contains("too many watches on this node"));
  world.watch({.key = "a"});
  world.create(second, {.key = "a"});
  EXPECT_TRUE(world.heard(second).contains("too many watches on this node"));
  first.cancel();
  world.create(second, {.key = "a"});
  EXPECT_EQ(world.heard(second), "0@1 created");
}

TEST(Watch, AWaitEndsOnceAtItsChangeOrAtACompaction) {
  HubWorld world;
  world.put("a");
  world.remove("a");
  world.put("a");
  std::string done;
  std::map<char, std::unique_ptr<ChangeWait>> waits;
  const auto wait = [&](char name, std::int64_t start) {
    waits[name] =
        world.hub->wait_for({.key = "a", .start_revision = start, .only_deletes = true}, [&, name] {
          done += name;
          waits.erase(name);
        });
  };
  wait('p', 3);
  wait('n', 4);
  wait('x', 4);
  EXPECT_EQ(done, "");
  world.put("a");
  world.run();
  EXPECT_EQ(done, "p");
  waits.erase('x');
  world.remove("a");
  world.run();
  EXPECT_EQ(done, "pn");
  world.put("b");
  world.compact(7);
  wait('c', 5);
  wait('o', 8);
  world.run();
  world.hub.reset();
  world.run();
  EXPECT_EQ(done, "pnc");
}

}  // namespace
}  // namespace ostraka::gateway::etcd_api::watch
