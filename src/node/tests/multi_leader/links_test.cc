// The links between sites: setup, catching up, tombstones and changes of the sites.
#include "node/tests/multi_leader/sites_world_test.h"

#include <algorithm>
#include <vector>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;

class SiteLinks : public SitesTest {
 protected:
  void write_keys(const std::string& site, const std::string& prefix, int count) {
    std::string line = "MSET";
    for (int i = 0; i < count; ++i) {
      line += " " + prefix + std::to_string(i) + " v";
    }
    ASSERT_EQ(at(site, line), "OK");
  }
  void expect_error(const std::string& site, const std::string& text) {
    const auto error = [&] { return status(site)["links"][0]["error"].dump(); };
    EXPECT_TRUE(poll([&] { return error().contains(text); })) << error();
  }
};

TEST_F(SiteLinks, RefusesWrongDefinitions) {
  begin({"a", "b"});
  const auto create_with = [this](const std::string& fields) {
    return post("a1", "keyspace/create",
                R"({"name":"other","replication":"multi-leader",)" + fields + "}");
  };
  EXPECT_THAT(create_with(R"("sites":["a","x"])"), HasSubstr("cannot tell which"));
  EXPECT_THAT(create_with(R"("sites":["a","x"],"site":"a")"), HasSubstr("site add x"));
  EXPECT_THAT(create_with(R"("sites":["b"],"site":"a")"), HasSubstr("must include this site"));
  EXPECT_THAT(create_with(R"("sites":["a","b","b"])"), HasSubstr("twice"));
  EXPECT_THAT(create_with(R"("sites":["a","b"],"topology":"tree")"),
              HasSubstr("mesh, star or ring"));
  EXPECT_THAT(create_with(R"("sites":["a","b"],"partition":"range")"), HasSubstr("'slots'"));
  EXPECT_THAT(create_with(R"("sites":"a")"), HasSubstr("must list"));
  EXPECT_THAT(post("a1", "keyspace/create", R"({"name":"x","database":21,"sites":["a"]})"),
              HasSubstr("only to multi-leader"));
  EXPECT_THAT(post("a1", "keyspace/alter", R"({"name":"carts","conflict":"siblings"})"),
              HasSubstr("cannot change"));
  EXPECT_THAT(
      post("a1", "keyspace/alter",
           R"({"name":"0","partition":"slots","replication":"multi-leader","sites":["a"]})"),
      HasSubstr("cannot be multi-leader"));
  EXPECT_THAT(post("a1", "site/add", R"({"name":"c","addresses":["nowhere"]})"),
              HasSubstr("HOST:PORT"));
  EXPECT_THAT(post("a1", "site/remove", R"({"name":"b"})"), HasSubstr("first remove it"));
  EXPECT_THAT(create_with(R"("sites":["a","b"])"), HasSubstr(R"("database":65535)"));
}

TEST_F(SiteLinks, SitesThatDisagreeExchangeNothingAndSayWhy) {
  sites_ = {"a", "b"};
  start_cluster("a", 1);
  start_cluster("b", 1);
  create("a");
  at("a", "SET key v");
  expect_error("a", "no multi-leader keyspace");
  create("b", R"(,"conflict":"siblings")");
  expect_error("b", "--conflict merge there");
  EXPECT_EQ(at("b", "DBSIZE"), "0");
  ASSERT_TRUE(is_ok(post("a1", "site/add", R"({"name":"b","addresses":["a1:6"]})")));
  expect_error("a", "belongs to the site 'a'");
}

TEST_F(SiteLinks, KeepsTombstonesUntilEverySiteHasThem) {
  begin({"a", "b", "c"}, R"(,"topology":"star")");
  at("c", "SADD set one two");
  expect_everywhere("SCARD set", "2");
  partition("a", "c");
  at("b", "DEL set");
  run_for(Duration::seconds(20));
  EXPECT_EQ(status("b")["tombstones"], 2);
  EXPECT_GE(status("a")["links"][1]["lag_ms"], 20'000);
  heal("a", "c");
  for (const std::string& site : sites_) {
    EXPECT_TRUE(poll([&] { return at(site, "DBSIZE") == "0" && status(site)["tombstones"] == 0; }));
  }
  EXPECT_LT(status("a")["links"][1]["lag_ms"], 1000);
}

TEST_F(SiteLinks, ASiteThatWasAwayTooLongCatchesUpAndDeliversItsWrites) {
  begin({"a", "b"}, R"(,"site_retention_ms":10000)");
  at("a", "MSET deleted v counter 10");
  expect_everywhere("DBSIZE", "2");
  partition("a", "b");
  at("a", "DEL deleted");
  for (const char* site : {"a", "b"}) {
    write_keys(site, site, 700);  // more than a page
    at(site, "INCR counter");
  }
  run_for(Duration::seconds(15));
  heal("a", "b");
  expect_everywhere("DBSIZE", "1401");
  expect_everywhere("MGET counter deleted", "12");
}

// One shard stays idle, and the other trims its log to a time that its clock has skipped.
TEST_F(SiteLinks, AnInterruptedCopyAfterALeaderChangeIsNoRollback) {
  begin({"a", "b"}, R"(,"site_retention_ms":10000)", 3);
  partition("a", "b");
  run_for(Duration::seconds(20));  // until it ends, b's session advances the idle shard's clock
  for (int i = 0; i < 120; ++i) {
    ASSERT_EQ(at("a", "SET {tag}" + std::to_string(i) + " " + std::string(30'000, 'v')), "OK");
  }
  for (const char* node : {"a1", "a2"}) {
    for (const int shard : {2, 3}) {
      post("a1", "shard/transfer", nlohmann::json{{"shard", shard}, {"to", node}}.dump());
    }
    run_for(Duration::seconds(4));
  }
  ASSERT_EQ(at("a", "SET {tag}late v"), "OK");
  run_for(Duration::seconds(4));
  heal("a", "b");
  for (int ms = 0; at("b", "DBSIZE") == "0"; ++ms) {
    ASSERT_LT(ms, 20'000);
    run_for(Duration::milliseconds(1));
  }
  partition("a", "b");
  run_for(Duration::seconds(30));
  ASSERT_NE(at("b", "DBSIZE"), "121");
  heal("a", "b");
  await_following();
  expect_everywhere("DBSIZE", "121");
}

TEST_F(SiteLinks, ALostSiteIsReplacedAndOthersJoinOrLeave) {
  begin({"a", "b"});
  at("b", "INCRBY counter 10");
  at("a", "SET deleted v");
  expect_everywhere("DBSIZE", "2");
  ASSERT_TRUE(is_ok(post("b1", "keyspace/drop", R"({"name":"carts"})")));
  partition("a", "b");
  create("b");
  EXPECT_EQ(at("b", "INCR counter"), "1");
  heal("a", "b");
  expect_everywhere("GET counter", "11");

  start_cluster("c", 1);
  set_sites({"a", "b", "c"});
  create("c");
  expect_everywhere("GET counter", "11");

  crash_cluster("b");
  at("c", "DEL deleted");
  ASSERT_TRUE(poll([&] { return status("a")["tombstones"] == 1; }));
  set_sites({"a", "c"});
  EXPECT_TRUE(poll([&] { return status("a")["tombstones"] == 0; }));
  EXPECT_TRUE(is_ok(post("a1", "site/remove", R"({"name":"b"})")));
}

TEST_F(SiteLinks, TheSiteWithTheHighestPriorityCanBeRemoved) {
  const std::string policy = R"(,"conflict":"site-priority")";
  const auto expect_priority = [this](const std::string& first, const std::string& second) {
    await_following();
    partition(first, second);
    at(first, "SET key " + first);
    at(second, "SET key " + second);
    heal(first, second);
    expect_everywhere("GET key", first);
  };
  begin({"a", "b", "c"}, policy);
  crash_cluster("a");
  EXPECT_THAT(post("b1", "keyspace/alter", R"({"name":"carts","sites":["c","b"]})"),
              HasSubstr("must keep its order"));
  set_sites({"b", "c"});
  expect_priority("b", "c");

  start_cluster("d", 1);
  set_sites({"c", "d"});
  create("d", policy);
  expect_error("d", "--site-rank");
  ASSERT_TRUE(is_ok(post("d1", "keyspace/drop", R"({"name":"carts"})")));
  create("d", policy + R"(,"site_rank":4)");
  expect_priority("c", "d");
}

TEST_F(SiteLinks, ARingSurvivesTheLossOfASite) {
  begin({"a", "b", "c", "d"}, R"(,"topology":"ring")");
  crash_cluster("b");
  at("a", "SET key v");
  EXPECT_TRUE(poll([&] { return at("c", "GET key") == "v"; }));
}

TEST_F(SiteLinks, ContinuesWhenLeadersFail) {
  begin({"a", "b"}, {}, 3);
  for (const char* site : {"a", "b"}) {
    at(site, "INCR counter");
    crash(leader_of(site));
    ASSERT_TRUE(poll([&] { return at(site, "EXISTS counter") == "1"; }));
    at(site, "INCR counter");
  }
  expect_everywhere("GET counter", "4");
}

TEST_F(SiteLinks, AWriteIsVisibleAfterOneWayAndLittleMore) {
  begin({"a", "b"});
  const Duration one_way = Duration::milliseconds(150);
  set_latency("a", "b", one_way);
  RedisClient& writer = connect("a1");
  RedisClient& reader = connect("b1");
  say(writer, "SELECT 20");
  say(reader, "SELECT 20");
  std::vector<base::Instant> written;
  Duration slowest;
  // One write every 20 ms or so, and a pause in the middle.
  for (std::size_t seen = 0; seen < 100; run_for(Duration::milliseconds(10))) {
    if (written.size() != 50 || seen == 50) {
      say(writer, "INCR n");
      written.push_back(scheduler_.now());
    }
    for (const auto now = std::stoull("0" + say(reader, "GET n")); seen < now; ++seen) {
      slowest = std::max(slowest, scheduler_.now() - written.at(seen));
    }
  }
  EXPECT_LT(slowest.as_milliseconds(), one_way.as_milliseconds() + 200);
}

TEST_F(SiteLinks, IdleSitesWriteNothing) {
  begin({"a", "b", "c"});
  at("a", "SET key v");
  at("a", "DEL key");
  run_for(Duration::seconds(360));  // until the logs are trimmed
  const auto applied = [this] {
    std::uint64_t sum = 0;
    for (const char* node : {"a1", "b1", "c1"}) {
      const model::Directory& directory = machine(node).node->router()->map().directory();
      sum += machine(node).node->store()->find(model::kMetaShard)->status().applied.value();
      for (const model::ShardRecord& shard : directory.shards) {
        sum += machine(node).node->store()->find(shard.id)->status().applied.value();
      }
    }
    return sum;
  };
  const std::uint64_t before = applied();
  run_for(Duration::seconds(65));
  EXPECT_EQ(applied(), before);
  at("b", "SET key again");
  expect_everywhere("GET key", "again");
}

TEST_F(SiteLinks, SitesWithDifferentListsExchangeNothing) {
  begin({"a", "b"});
  ASSERT_TRUE(is_ok(post("a1", "keyspace/alter", R"({"name":"carts","sites":["b","a"]})")));
  expect_error("b", "--sites b,a");
  at("a", "SET key v");
  run_for(Duration::seconds(3));
  EXPECT_EQ(at("b", "DBSIZE"), "0");
}

}  // namespace
}  // namespace ostraka::node::testing
