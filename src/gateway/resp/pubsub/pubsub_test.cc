// Pub/sub on one node. node/tests/redis/pubsub_test.cc tests delivery between nodes.
#include "gateway/resp/pubsub/channels.h"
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

using Texts = std::vector<std::string>;

std::string message(const std::string& channel, const std::string& text) {
  return testing::encode({"message", channel, text});
}

class PubSub : public ::testing::Test {
 protected:
  World world;
  std::unique_ptr<Client> listener = world.connect();
  std::unique_ptr<Client> speaker = world.connect();
};

TEST_F(PubSub, OnlyAnUnknownOutcomeWithMessagesDisconnects) {
  listener->command("SUBSCRIBE news");
  world.router.before_call = [](const router::Call& call) {
    return call.read_only ? std::nullopt
                          : std::optional(base::Error{base::ErrorCode::unknown_outcome, {}});
  };
  const auto fail_with = [this](const std::string& first, const std::string& second) {
    for (const std::string& queued : {std::string("MULTI"), first, second}) {
      speaker->command(queued);
    }
    EXPECT_TRUE(speaker->command("EXEC").starts_with("-UNKNOWN"));
  };
  fail_with("SET k v", "SET l v");
  EXPECT_FALSE(listener->is_closed());
  for (const char* write : {"SET k v", "INCRBYFLOAT n 1"}) {
    listener = world.connect();
    listener->command("SUBSCRIBE news");
    fail_with(write, "PUBLISH news x");
    EXPECT_TRUE(listener->is_closed()) << write;
  }
}

TEST_F(PubSub, MessagesReachWhoListensInTheirOrder) {
  EXPECT_EQ(listener->command("SUBSCRIBE news weather"),
            "*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n"
            "*3\r\n$9\r\nsubscribe\r\n$7\r\nweather\r\n:2\r\n");
  EXPECT_EQ(speaker->command("PUBLISH news one"), ":1\r\n");
  EXPECT_EQ(speaker->command("PUBLISH sports none"), ":0\r\n");
  EXPECT_EQ(speaker->command("PUBLISH weather two"), ":1\r\n");
  EXPECT_EQ(listener->take(), message("news", "one") + message("weather", "two"));
  EXPECT_EQ(listener->command("UNSUBSCRIBE"),
            "*3\r\n$11\r\nunsubscribe\r\n$4\r\nnews\r\n:1\r\n"
            "*3\r\n$11\r\nunsubscribe\r\n$7\r\nweather\r\n:0\r\n");
  EXPECT_EQ(speaker->command("PUBLISH news three"), ":0\r\n");
  EXPECT_EQ(listener->command("UNSUBSCRIBE"), "*3\r\n$11\r\nunsubscribe\r\n$-1\r\n:0\r\n");
}

TEST_F(PubSub, WhoMatchesTwiceGetsItTwice) {
  listener->command("SUBSCRIBE news");
  listener->command("PSUBSCRIBE n*");
  EXPECT_EQ(speaker->command("PUBLISH news one"), ":2\r\n");
  EXPECT_EQ(listener->take(),
            message("news", "one") + testing::encode({"pmessage", "n*", "news", "one"}));
}

TEST_F(PubSub, ShardedChannelsHaveNamesOfTheirOwn) {
  listener->command("SSUBSCRIBE news");
  EXPECT_EQ(speaker->command("PUBLISH news one"), ":0\r\n");
  EXPECT_EQ(speaker->command("SPUBLISH news two"), ":1\r\n");
  EXPECT_EQ(listener->take(), testing::encode({"smessage", "news", "two"}));
  EXPECT_EQ(speaker->command("PUBSUB SHARDCHANNELS"), "*1\r\n$4\r\nnews\r\n");
  EXPECT_EQ(speaker->command("PUBSUB CHANNELS"), "*0\r\n");
}

TEST_F(PubSub, WithoutResp3OnlyACertainFewCommandsAreTakenMeanwhile) {
  listener->command("SUBSCRIBE news");
  EXPECT_TRUE(listener->command("GET k").starts_with("-ERR Can't execute 'get': only"));
  EXPECT_EQ(listener->command("PING"), "*2\r\n$4\r\npong\r\n$0\r\n\r\n");
  EXPECT_EQ(listener->command("RESET"), "+RESET\r\n");
  EXPECT_EQ(listener->command("GET k"), "$-1\r\n");
  EXPECT_EQ(speaker->command("PUBLISH news one"), ":0\r\n");
}

TEST_F(PubSub, WithResp3AListenerDoesWhatItLikes) {
  listener->command("HELLO 3");
  EXPECT_EQ(listener->command("SUBSCRIBE news"), ">3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n");
  EXPECT_EQ(listener->command("SET k v"), "+OK\r\n");
  EXPECT_EQ(listener->command("PUBLISH news one"),
            ">3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$3\r\none\r\n:1\r\n");
}

// Otherwise a subscriber could react to the message and read the old value.
TEST_F(PubSub, AMessageComesAfterTheWritesBeforeIt) {
  listener->command("SUBSCRIBE news");
  world.router.hold = true;
  speaker->send(testing::encode({"SET", "k", "v"}) + testing::encode({"PUBLISH", "news", "one"}));
  world.settle();
  EXPECT_EQ(listener->take(), "");
  EXPECT_EQ(speaker->take(), "");
  world.router.release();
  world.settle();
  EXPECT_EQ(listener->take(), message("news", "one"));
  EXPECT_EQ(speaker->take(), "+OK\r\n:1\r\n");
}

TEST_F(PubSub, NothingIsPublishedByATransactionThatIsNotCarriedOut) {
  listener->command("SUBSCRIBE news");
  speaker->command("SET k 1");
  speaker->command("WATCH k");
  speaker->command("MULTI");
  speaker->command("SET k 2");
  EXPECT_EQ(speaker->command("PUBLISH news one"), "+QUEUED\r\n");
  world.connect()->command("SET k 3");
  EXPECT_EQ(speaker->command("EXEC"), "*-1\r\n");
  EXPECT_EQ(listener->take(), "");
  speaker->command("MULTI");
  speaker->command("SET k 2");
  speaker->command("PUBLISH news two");
  EXPECT_EQ(speaker->command("EXEC"), "*2\r\n+OK\r\n:1\r\n");
  EXPECT_EQ(listener->take(), message("news", "two"));
}

TEST_F(PubSub, SubscriptionsHaveNoPlaceInATransaction) {
  speaker->command("MULTI");
  EXPECT_EQ(speaker->command("SUBSCRIBE news"),
            "-ERR Command not allowed inside a transaction\r\n");
  EXPECT_TRUE(speaker->command("EXEC").starts_with("-EXECABORT"));
}

TEST_F(PubSub, WhoHasGoneIsNotCounted) {
  listener->command("SUBSCRIBE news");
  EXPECT_EQ(strings_of(speaker->command("PUBSUB NUMSUB news none")), (Texts{"news", "none"}));
  EXPECT_EQ(speaker->command("PUBSUB NUMSUB news"), "*2\r\n$4\r\nnews\r\n:1\r\n");
  EXPECT_NE(speaker->command("CLIENT LIST TYPE pubsub").find("sub=1 psub=0 ssub=0"),
            std::string::npos);
  listener->close();
  world.settle();
  EXPECT_EQ(speaker->command("PUBLISH news one"), ":0\r\n");
  EXPECT_EQ(speaker->command("PUBSUB CHANNELS"), "*0\r\n");
}

TEST_F(PubSub, AConnectionHasABoundOfThem) {
  Options options;
  options.connection.subscriptions_max = 2;
  world.add_server(options);
  world.connect_to = 1;
  const auto client = world.connect();
  client->command("SUBSCRIBE a b");
  EXPECT_EQ(client->command("SUBSCRIBE c"), "-ERR a connection has at most 2 subscriptions\r\n");
  EXPECT_EQ(client->command("SUBSCRIBE b"), "*3\r\n$9\r\nsubscribe\r\n$1\r\nb\r\n:2\r\n");
}

TEST_F(PubSub, AllAddressesOfANodeHaveTheSameChannels) {
  Channels channels;
  World two;
  Options options;
  options.channels = &channels;
  two.add_server(options);
  two.add_server(options);
  two.connect_to = 1;
  const auto here = two.connect();
  two.connect_to = 2;
  const auto there = two.connect();
  here->command("SUBSCRIBE news");
  EXPECT_EQ(there->command("PUBLISH news one"), ":1\r\n");
  EXPECT_EQ(here->take(), message("news", "one"));
  two.servers.clear();
}

TEST_F(PubSub, NeedsAClusterThatKnowsIt) {
  world.info.version = model::ClusterVersion(2);
  EXPECT_TRUE(listener->command("SUBSCRIBE news").starts_with("-ERR only strings until"));
}

class Numbers final : public ChannelPeers {
 public:
  void publish(const codec::PublishedMessage& /*message*/) override {}
  void notify(const codec::ListenerCount& count) override {
    told.push_back(std::string(count.name) + "=" + std::to_string(count.count));
  }
  Texts told;
};

class Nobody final : public ChannelListener {
 public:
  void on_message(ChannelMessage& /*message*/) override {}
};

TEST(Channels, CountsWhatOtherNodesSay) {
  constexpr auto kChannel = codec::ChannelKind::channel;
  Channels channels;
  const model::NodeId other(2);
  channels.note_remote_subscribers(other, {.kind = kChannel, .name = "news", .count = 3});
  channels.note_remote_subscribers(other,
                                   {.kind = codec::ChannelKind::pattern, .name = "n*", .count = 1});
  EXPECT_EQ(channels.publish({.kind = kChannel, .channel = "news", .message = "one"}), 4U);
  channels.note_remote_subscribers(other, {.kind = kChannel, .name = "news", .count = 1});
  EXPECT_EQ(channels.listeners(kChannel, "news"), 1U);
  channels.note_remote_subscribers(other, {.kind = kChannel, .name = "never", .count = 0});
  channels.forget(other);
  channels.forget(other);
  EXPECT_EQ(channels.names(kChannel) + channels.names(codec::ChannelKind::pattern), 0U);
}

TEST(Channels, ReportsItsSubscriberCountToOtherNodes) {
  Numbers numbers;
  Channels channels;
  channels.set_peers(&numbers);
  Nobody first;
  Nobody second;
  channels.subscribe(codec::ChannelKind::channel, "news", first);
  channels.subscribe(codec::ChannelKind::channel, "news", second);
  channels.unsubscribe(codec::ChannelKind::channel, "news", first);
  channels.unsubscribe(codec::ChannelKind::channel, "news", second);
  EXPECT_EQ(numbers.told, (Texts{"news=1", "news=2", "news=1", "news=0"}));
}

}  // namespace
}  // namespace ostraka::gateway::resp
