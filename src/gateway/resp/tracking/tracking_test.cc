// CLIENT TRACKING: clients get invalidations for cached keys, also while a reply is in flight.
#include "gateway/resp/tracking/tracking.h"

#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using testing::Client;
using testing::strings_of;
using testing::World;

std::string stale(const std::string& key) {
  return ">2\r\n$10\r\ninvalidate\r\n*1\r\n$" + std::to_string(key.size()) + "\r\n" + key + "\r\n";
}
const std::string kAllStale = ">2\r\n$10\r\ninvalidate\r\n_\r\n";

class Tracked : public ::testing::Test {
 protected:
  Tracked() { reader->command("HELLO 3"); }

  // Runs a command on another client and returns the invalidations that the reader receives.
  std::string told(const std::string& command) {
    writer->command(command);
    return reader->take();
  }

  World world;
  std::unique_ptr<Client> reader = world.connect();
  std::unique_ptr<Client> writer = world.connect();
};

TEST_F(Tracked, AClientGetsOneInvalidationForEachKeyThatItHasRead) {
  EXPECT_EQ(reader->command("CLIENT TRACKING on"), "+OK\r\n");
  reader->command("GET k");
  EXPECT_EQ(told("SET other 1"), "");
  EXPECT_EQ(told("SET k 1"), stale("k"));
  EXPECT_EQ(told("SET k 2"), "");
  EXPECT_EQ(reader->command("GET k"), "$1\r\n2\r\n");
  EXPECT_EQ(told("DEL k"), stale("k"));
  reader->command("MGET a b");
  EXPECT_EQ(told("MSET a 1 b 1"), stale("a") + stale("b"));
  reader->command("GET k");
  EXPECT_EQ(told("FLUSHALL"), kAllStale);
  reader->command("GET k");
  EXPECT_EQ(reader->command("CLIENT TRACKING off"), "+OK\r\n");
  EXPECT_EQ(told("SET k 1"), "");
}

TEST_F(Tracked, ALowerBoundCallsTheOldestKeysStale) {
  reader->command("CLIENT TRACKING on");
  reader->command("MGET a b c");
  writer->command("CONFIG SET tracking-table-max-keys 1");
  world.run(base::Duration::seconds(1));
  EXPECT_EQ(reader->take(), stale("a") + stale("b"));
}

TEST_F(Tracked, AKeyThatExpiresIsStale) {
  writer->command("SET k 1 PX 100");
  reader->command("CLIENT TRACKING on");
  reader->command("GET k");
  world.router.advance(200);
  EXPECT_EQ(told("SET k 2"), stale("k"));
}

// The reply's value may be older than the write whose invalidation arrived first.
TEST_F(Tracked, AWriteThatOvertakesAReplyInvalidatesAgainAfterTheReply) {
  writer->command("SET k 1");
  reader->command("CLIENT TRACKING on");
  world.router.hold = true;
  reader->command("GET k");
  EXPECT_EQ(told("SET k 2"), stale("k"));
  world.router.release();
  world.settle();
  EXPECT_EQ(reader->take(), "$1\r\n1\r\n" + stale("k"));
}

TEST_F(Tracked, AClientsOwnWriteInvalidatesAfterTheReply) {
  reader->command("CLIENT TRACKING on");
  reader->command("GET k");
  EXPECT_EQ(reader->command("SET k 1"), "+OK\r\n" + stale("k"));
  EXPECT_EQ(reader->command("SET k 1"), "+OK\r\n");
}

TEST_F(Tracked, OnlyWhatIsNamedIsKeptWithOptin) {
  reader->command("CLIENT TRACKING on OPTIN");
  reader->command("GET k");
  EXPECT_EQ(told("SET k 1"), "");
  EXPECT_EQ(reader->command("CLIENT CACHING yes"), "+OK\r\n");
  reader->command("GET k");
  EXPECT_EQ(told("SET k 2"), stale("k"));
  reader->ask(testing::encode({"CLIENT", "CACHING", "yes"}) + testing::encode({"MULTI"}) +
              testing::encode({"PTTL", "a"}) + testing::encode({"GET", "a"}) +
              testing::encode({"EXEC"}));
  EXPECT_EQ(told("SET a 2"), stale("a"));
  reader->command("GET a");
  EXPECT_EQ(told("SET a 3"), "");
}

TEST_F(Tracked, AllButWhatIsNamedIsKeptWithOptout) {
  reader->command("CLIENT TRACKING on OPTOUT");
  reader->command("CLIENT CACHING no");
  reader->command("GET k");
  EXPECT_EQ(told("SET k 1"), "");
  reader->command("GET k");
  EXPECT_EQ(told("SET k 2"), stale("k"));
}

TEST_F(Tracked, PrefixesAreInvalidatedWhetherTheyWereReadOrNot) {
  reader->command("CLIENT TRACKING on BCAST PREFIX user: PREFIX a");
  EXPECT_EQ(told("SET user:1 x"), stale("user:1"));
  EXPECT_EQ(told("SET user:1 x"), stale("user:1"));
  EXPECT_EQ(told("SET user x"), "");
  EXPECT_EQ(told("SET abc x"), stale("abc"));
  EXPECT_EQ(reader->command("CLIENT TRACKING on BCAST PREFIX ab"),
            "-ERR Prefix 'ab' overlaps with an existing prefix 'a'. Prefixes for a single client "
            "must not overlap.\r\n");
}

TEST_F(Tracked, NoloopSuppressesInvalidationsForAClientsOwnWrites) {
  reader->command("CLIENT TRACKING on NOLOOP");
  reader->command("GET k");
  EXPECT_EQ(reader->command("SET k 1"), "+OK\r\n");
  reader->command("GET k");
  EXPECT_EQ(told("SET k 1"), stale("k"));
  reader->command("GET k");
  reader->command("MULTI");
  reader->command("INCR k");
  EXPECT_EQ(reader->command("EXEC"), "*1\r\n:2\r\n");
}

// The client's node may apply its write only after the client has read the key again.
TEST_F(Tracked, WhoIsSparedItsOwnWriteHearsOfTheNextOne) {
  reader->command("CLIENT TRACKING on NOLOOP");
  reader->command("GET k");
  EXPECT_EQ(reader->command("SET k 1"), "+OK\r\n");
  EXPECT_EQ(told("SET k 2"), stale("k"));
}

// The keys that a transaction reads are tracked before it runs.
TEST_F(Tracked, ATransactionCannotChangeWhatIsTracked) {
  reader->command("CLIENT TRACKING on OPTIN");
  reader->command("MULTI");
  for (const char* const command : {"CLIENT CACHING yes", "CLIENT TRACKING off"}) {
    EXPECT_EQ(reader->command(command), "-ERR Command not allowed inside a transaction\r\n");
  }
}

TEST_F(Tracked, AClientIsSparedItsOwnTransactionThatComputes) {
  reader->command("CLIENT TRACKING on NOLOOP");
  reader->command("GET k");
  reader->command("MULTI");
  reader->command("INCRBYFLOAT k 1");
  EXPECT_EQ(reader->command("EXEC"), "*1\r\n$1\r\n1\r\n");
}

TEST_F(Tracked, WithoutResp3InvalidationsGoToAnotherConnection) {
  const auto listener = world.connect();
  const std::string id = listener->command("CLIENT ID").substr(1, 1);
  listener->command("SUBSCRIBE __redis__:invalidate");
  const auto old = world.connect();
  EXPECT_EQ(old->command("CLIENT TRACKING on REDIRECT 99"),
            "-ERR The client ID you want redirect to does not exist\r\n");
  EXPECT_EQ(old->command("CLIENT TRACKING on REDIRECT " + id), "+OK\r\n");
  EXPECT_EQ(old->command("CLIENT GETREDIR"), ":" + id + "\r\n");
  old->command("GET k");
  writer->command("SET k 1");
  EXPECT_EQ(old->take(), "");
  EXPECT_EQ(listener->take(),
            "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n*1\r\n$1\r\nk\r\n");
}

TEST_F(Tracked, TheTableIsBoundedAndWhatFallsOutIsStale) {
  EXPECT_EQ(writer->command("CONFIG SET tracking-table-max-keys 2"), "+OK\r\n");
  reader->command("CLIENT TRACKING on");
  reader->command("GET a");
  reader->command("GET b");
  EXPECT_EQ(reader->command("GET c"), stale("a") + "_\r\n");
  EXPECT_EQ(told("SET a 1"), "");
  EXPECT_EQ(told("SET b 1"), stale("b"));
}

// This node would not learn of later writes.
TEST_F(Tracked, NothingIsKeptOfDatabasesInShards) {
  reader->command("SELECT 17");
  reader->command("CLIENT TRACKING on");
  EXPECT_EQ(reader->command("GET k"), "_\r\n" + stale("k"));
}

TEST_F(Tracked, TheSettingCanBeSeen) {
  EXPECT_EQ(reader->command("CLIENT TRACKINGINFO"),
            "%3\r\n$5\r\nflags\r\n~1\r\n$3\r\noff\r\n$8\r\nredirect\r\n:-1\r\n$8\r\nprefixes\r\n"
            "*0\r\n");
  reader->command("CLIENT TRACKING on OPTIN NOLOOP");
  reader->command("CLIENT CACHING yes");
  EXPECT_EQ(strings_of(reader->command("CLIENT TRACKINGINFO")),
            (std::vector<std::string>{"flags", "on", "optin", "caching-yes", "noloop", "redirect",
                                      "prefixes"}));
  EXPECT_NE(reader->command("CLIENT INFO").find("flags=t db=0"), std::string::npos);
  EXPECT_EQ(reader->command("CLIENT TRACKING on BCAST"),
            "-ERR You can't switch BCAST mode on/off before disabling tracking for this client, "
            "and then re-enabling it with a different mode.\r\n");
  EXPECT_EQ(reader->command("RESET"), "+RESET\r\n");
  EXPECT_FALSE(world.tracking.is_used());
}

}  // namespace
}  // namespace ostraka::gateway::resp
