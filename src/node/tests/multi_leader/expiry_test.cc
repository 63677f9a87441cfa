// Keys with a TTL while a site is away, joins, or has a wrong clock.
#include "node/tests/multi_leader/sites_world_test.h"

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;

class SiteExpiry : public SitesTest {
 protected:
  void create_session(int seconds) {
    for (const char* line : {"SET string v", "INCRBY counter 7", "HSET hash f v g old"}) {
      at("a", line);
    }
    refresh("a", seconds);
    run_for(Duration::milliseconds(500));
  }
  void refresh(const std::string& site, int seconds) {
    for (const std::string key : {"string", "counter", "hash"}) {
      EXPECT_EQ(at(site, "EXPIRE " + key + " " + std::to_string(seconds)), "1") << key;
    }
  }
  void keep_alive(const std::string& site, int seconds) {
    for (int i = 0; i < seconds; ++i) {
      refresh(site, 3);
      run_for(Duration::seconds(1));
    }
    refresh(site, 3600);
  }
  void expect_session(const std::string& fields = "v old") {
    expect_everywhere("MGET string counter", "v 7");
    expect_everywhere("HMGET hash f g h", fields);
  }
  double clock_offset_ms(const std::string& site) {
    return status(site)["links"][0]["clock_offset_ms"].get<double>();
  }
};

TEST_F(SiteExpiry, ASessionInUseSurvivesTheOutageOfAnotherSite) {
  begin({"a", "b"});
  create_session(3);
  crash_cluster("b");
  at("a", "HSET hash h new");
  keep_alive("a", 5);
  resume_cluster("b");
  expect_session("v old new");
}

TEST_F(SiteExpiry, ASessionSurvivesWhenSitesAreAddedAndReseeded) {
  begin({"a", "b"}, R"(,"site_retention_ms":10000)");
  create_session(3);
  partition("a", "b");
  at("b", "HSET hash g unsent");
  keep_alive("a", 14);
  start_cluster("c", 1);
  partition("a", "c");
  set_sites({"a", "b", "c"});
  create("c");
  ASSERT_TRUE(poll([&] { return status("c")["links"][1]["state"] == "following"; }));
  heal("a", "b");
  heal("a", "c");
  expect_session("v unsent");
}

TEST_F(SiteExpiry, ASessionSurvivesTheLastRefreshOfASiteWithPriority) {
  begin({"a", "b"}, R"(,"conflict":"site-priority")");
  create_session(3);
  partition("a", "b");
  refresh("a", 3);
  keep_alive("b", 5);
  heal("a", "b");
  expect_session();
}

TEST_F(SiteExpiry, ANewLifeOfAKeyDoesNotReviveThePreviousLife) {
  begin({"a", "b"});
  create_session(100);
  partition("a", "b");
  refresh("a", 1);
  run_for(Duration::seconds(2));
  at("a", "HSET hash h new");
  at("a", "EXPIRE hash 100");
  heal("a", "b");
  expect_everywhere("HGETALL hash", "h new");
}

TEST_F(SiteExpiry, ASiteWithACorrectClockKeepsItsKeysAndReportsTheOther) {
  begin({"a", "b"});
  create_session(3600);
  machine("b1").clock.jump_wall(Duration::seconds(7200));
  ASSERT_TRUE(poll([&] { return at("b", "EXISTS string counter hash") == "0"; }));
  run_for(Duration::seconds(2));
  machine("b1").clock.jump_wall(Duration::seconds(-7200));
  at("a", "SET later v EX 3600");
  at("b", "SET from_b v");
  run_for(Duration::seconds(20));  // several sweeps for tombstones
  EXPECT_EQ(at("a", "MGET string counter later from_b"), "v 7 v v");
  EXPECT_NEAR(std::stod(at("a", "TTL hash")), 3570, 30);
  EXPECT_NEAR(clock_offset_ms("a"), 7'200'000, 10'000);
  EXPECT_NEAR(clock_offset_ms("b"), -7'200'000, 10'000);
  EXPECT_THAT(http("a1", "GET", "/metrics"),
              HasSubstr(R"(ostraka_site_clock_offset_seconds{keyspace="carts",site="b"} 7)"));
  refresh("a", 10'000);
  expect_session();
}

TEST_F(SiteExpiry, SlightClockSkewCarriesNoMembersIntoTheNextLife) {
  begin({"a", "b"});
  machine("b1").clock.jump_wall(Duration::milliseconds(900));
  create_session(3);
  ASSERT_TRUE(run_until([&] { return at("b", "EXISTS hash") == "0"; }));
  run_for(Duration::milliseconds(500));
  EXPECT_EQ(at("a", "HLEN hash"), "2");
  at("b", "HSET hash h new");
  expect_everywhere("HGETALL hash", "h new");
}

// The site that knows of the TTL gets the increments through the hub.
TEST_F(SiteExpiry, ACounterKeepsOnlyTheIncrementsAfterItsExpiry) {
  begin({"a", "b", "c"}, R"(,"topology":"star")");
  at("b", "INCRBY seen 100");
  at("b", "INCRBY counter 40");
  at("b", "HINCRBY hash n 40");
  expect_everywhere("DBSIZE", "3");
  partition("a", "b");
  partition("a", "c");
  for (const char* line : {"EXPIRE seen 10", "EXPIRE counter 10", "EXPIRE hash 10"}) {
    at("c", line);
  }
  run_for(Duration::seconds(8));  // until no request waits at another site
  at("b", "INCRBY counter 60");
  at("b", "HINCRBY hash n 60");
  run_for(Duration::seconds(3));
  for (const char* line : {"INCR seen", "INCR counter", "HINCRBY hash n 1"}) {
    EXPECT_EQ(at("b", line), "101");
  }
  heal("a", "b");
  ASSERT_TRUE(poll([&] { return at("a", "HGET hash n") == "101"; }));
  heal("a", "c");
  expect_everywhere("MGET seen counter", "1 1");
  expect_everywhere("HGET hash n", "1");
}

TEST_F(SiteExpiry, AnExpiryEndsEarlierWritesThatArriveAfterTheKeyWasCreatedAgain) {
  begin({"a", "b"});
  for (const char* line : {"INCRBY counter 40", "SADD set old", "SADD kept old", "INCR reset"}) {
    at("b", line);
  }
  expect_everywhere("DBSIZE", "4");
  partition("a", "b");
  run_for(Duration::seconds(8));  // until no request waits at the other site
  for (const std::string key : {"counter", "set", "kept", "reset"}) {
    at("a", "EXPIRE " + key + " 1");
  }
  for (const char* line : {"INCRBY counter 60", "SADD set early", "SADD kept early",
                           "EXPIRE kept 900", "SET reset 50"}) {
    at("b", line);
  }
  run_for(Duration::seconds(2));
  for (const char* line : {"INCR counter", "EXPIRE counter 900", "SADD set new", "INCR reset"}) {
    EXPECT_EQ(at("a", line), "1") << line;
  }
  at("a", "SADD kept new");
  for (const char* line : {"INCRBY counter 2", "SADD set late", "EXPIRE reset 900"}) {
    at("b", line);
  }
  heal("a", "b");
  expect_everywhere("MGET counter reset", "3 51");
  expect_everywhere("SMISMEMBER set old early late new", "0 0 1 1");
  expect_everywhere("SCARD kept", "3");
}

TEST_F(SiteExpiry, ASiteWithACorrectClockKeepsAKeyThatAFastSiteHasCreatedAgain) {
  begin({"a", "b"});
  create_session(3600);
  machine("b1").clock.jump_wall(Duration::seconds(7200));
  ASSERT_TRUE(poll([&] { return at("b", "EXISTS hash") == "0"; }));
  at("b", "HSET hash h new");
  expect_everywhere("HGET hash h", "new");
  at("a", "HSET hash i later");
  expect_everywhere("HMGET hash f g h i", "v old new later");
}

// A copy has no earlier totals, but the expiring site knows the total that it had received.
TEST_F(SiteExpiry, ACounterStartsAgainAfterItsExpiryAcrossACopy) {
  begin({"a", "b"}, R"(,"site_retention_ms":10000)");
  at("b", "INCRBY counter 100");
  expect_everywhere("GET counter", "100");
  partition("a", "b");
  at("a", "EXPIRE counter 1");
  run_for(Duration::seconds(8));  // until no request waits at the other site
  EXPECT_EQ(at("b", "INCR counter"), "101");
  run_for(Duration::seconds(15));
  heal("a", "b");
  expect_everywhere("GET counter", "1");
}

TEST_F(SiteExpiry, TheLongerOfTwoConcurrentTtlsWins) {
  begin({"a", "b"});
  create_session(100);
  partition("a", "b");
  refresh("a", 300);
  refresh("b", 200);
  const std::string longer = at("a", "PEXPIRETIME hash");
  heal("a", "b");
  expect_everywhere("PEXPIRETIME hash", longer);
}

}  // namespace
}  // namespace ostraka::node::testing
