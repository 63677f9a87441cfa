// Tests PUBLISH and SUBSCRIBE across several nodes.
#include "node/tests/fixtures/node_world_test.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <memory>
#include <string>

namespace ostraka::node {
namespace {

using base::Duration;

// A connection to a node's Redis address.
struct RedisClient final : port::StreamHandler {
  std::size_t on_bytes(base::ByteView bytes) override {
    received.append(bytes);
    return bytes.size();
  }
  void on_closed(const base::Error& /*reason*/) override { closed = true; }

  std::string received;
  bool closed = false;
  std::unique_ptr<port::Stream> stream;
};

class ChannelsTest : public testing::NodeTest {
 protected:
  std::unique_ptr<RedisClient> connect(std::size_t index) {
    auto client = std::make_unique<RedisClient>();
    testing::Machine& machine = *machines_[index];
    machine.network->connect(machine.name + ":6", machine.executor->now() + Duration::seconds(1),
                             [&](base::Result<std::unique_ptr<port::Stream>> stream) {
                               ASSERT_TRUE(stream.has_value());
                               client->stream = std::move(*stream);
                               client->stream->start(*client);
                             });
    EXPECT_TRUE(run_until([&] { return client->stream != nullptr; }));
    return client;
  }

  // Sends an inline command and waits for the reply.
  std::string ask(RedisClient& client, const std::string& line) {
    client.received.clear();
    client.stream->write(line + "\r\n");
    EXPECT_TRUE(run_until([&] { return !client.received.empty(); })) << line;
    return client.received;
  }

  bool hears(RedisClient& client, const std::string& text) {
    return run_until([&] { return client.received.find(text) != std::string::npos; },
                     Duration::seconds(5));
  }

  void wait_for_version() {
    ASSERT_TRUE(run_until([this] {
      return std::ranges::all_of(
          std::initializer_list<std::size_t>{0, 1, 2}, [this](std::size_t i) {
            return replica(i)->cluster_version() >= model::kClusterVersionCollections;
          });
    }));
  }
};

TEST_F(ChannelsTest, AMessageReachesWhoListensOnAnyNode) {
  start_three();
  wait_for_version();
  const auto first = connect(0);
  const auto second = connect(1);
  const auto speaker = connect(2);
  ask(*first, "SUBSCRIBE news");
  ask(*second, "PSUBSCRIBE n*");
  // After the confirmation the next message must arrive, even if its node knows of no subscriber.
  ask(*speaker, "PUBLISH news one");
  EXPECT_TRUE(hears(*first, "one"));
  EXPECT_TRUE(hears(*second, "one"));
  EXPECT_TRUE(run_until([&] { return ask(*speaker, "PUBLISH news two") == ":2\r\n"; }));
  EXPECT_EQ(ask(*speaker, "PUBSUB NUMSUB news"), "*2\r\n$4\r\nnews\r\n:1\r\n");
  EXPECT_TRUE(hears(*first, "two"));
}

TEST_F(ChannelsTest, ANodeWithoutSubscribersGetsNoMessagesButItsFirstSubscriberMissesNone) {
  start_three();
  wait_for_version();
  const auto speaker = connect(2);
  const auto listener = connect(0);
  scheduler_.run_until(scheduler_.now() + Duration::seconds(12));
  const std::string large(30'000, 'x');
  const std::uint64_t before = fabric_.delivered_bytes();
  EXPECT_EQ(ask(*speaker, "PUBLISH news " + large), ":0\r\n");
  scheduler_.run_until(scheduler_.now() + Duration::milliseconds(50));
  EXPECT_LT(fabric_.delivered_bytes() - before, 2 * large.size()) << "only the client sent it";

  fabric_.slow("n1", "n3", Duration::milliseconds(100));
  EXPECT_TRUE(ask(*listener, "SUBSCRIBE news").contains("subscribe"));
  ask(*speaker, "PUBLISH news first");
  EXPECT_TRUE(hears(*listener, "first"));
}

TEST_F(ChannelsTest, AnUnreachableNodeDelaysTheFirstSubscriptionOnlyBriefly) {
  start_three();
  wait_for_version();
  const auto speaker = connect(2);
  const auto listener = connect(0);
  scheduler_.run_until(scheduler_.now() + Duration::seconds(12));
  fabric_.partition("n1", "n3");
  const base::Instant began = scheduler_.now();
  EXPECT_TRUE(ask(*listener, "SUBSCRIBE news").contains("subscribe"));
  EXPECT_LT(scheduler_.now() - began, Duration::milliseconds(1100));
  fabric_.heal_all();
  scheduler_.run_until(scheduler_.now() + Duration::seconds(3));
  EXPECT_EQ(ask(*speaker, "PUBLISH news again"), ":1\r\n");
  EXPECT_TRUE(hears(*listener, "again"));
}

TEST_F(ChannelsTest, ALastingPartitionIsReportedToLaterSubscribersToo) {
  start_three();
  wait_for_version();
  fabric_.partition("n1", "n3");
  for (int round = 0; round < 3; ++round) {
    const auto listener = connect(0);
    EXPECT_TRUE(ask(*listener, "SUBSCRIBE news").contains("subscribe"));
    EXPECT_TRUE(run_until([&] { return listener->closed; }, Duration::seconds(70))) << round;
  }
}

TEST_F(ChannelsTest, ASenderThatDiesBehindAPartitionIsReportedAgain) {
  start_three();
  wait_for_version();
  const auto speaker = connect(2);
  const auto first = connect(0);
  ask(*first, "SUBSCRIBE news");
  ASSERT_TRUE(run_until([&] { return ask(*speaker, "PUBLISH news one") == ":1\r\n"; }));
  ASSERT_TRUE(hears(*first, "one"));
  fabric_.partition("n1", "n3");
  ASSERT_TRUE(run_until([&] { return first->closed; }, Duration::seconds(70)));
  const auto second = connect(0);
  EXPECT_TRUE(ask(*second, "SUBSCRIBE news").contains("subscribe"));
  ask(*speaker, "PUBLISH news two");
  machines_[2]->crash();
  fabric_.heal("n1", "n3");
  EXPECT_TRUE(run_until([&] { return second->closed; }, Duration::seconds(70)));
}

TEST_F(ChannelsTest, AnEventOfAKeyReachesEveryListenerOnceWhoeverSetAndWroteIt) {
  start_three();
  wait_for_version();
  const auto first = connect(0);
  const auto second = connect(1);
  const auto writer = connect(2);
  ask(*writer, "CONFIG SET notify-keyspace-events Ex$");
  for (const auto& listener : {first.get(), second.get()}) {
    EXPECT_TRUE(run_until([&] {
      return ask(*listener, "CONFIG GET notify-keyspace-events").find("$xE") != std::string::npos;
    }));
    ask(*listener, "PSUBSCRIBE __key*");
    listener->received.clear();
  }
  EXPECT_EQ(ask(*writer, "SET k 1 PX 100"), "+OK\r\n");
  const std::string set =
      "*4\r\n$8\r\npmessage\r\n$6\r\n__key*\r\n$18\r\n__keyevent@0__:set\r\n$1\r\nk\r\n";
  const std::string expired =
      "*4\r\n$8\r\npmessage\r\n$6\r\n__key*\r\n$22\r\n__keyevent@0__:expired\r\n$1\r\nk\r\n";
  for (const auto& listener : {first.get(), second.get()}) {
    EXPECT_TRUE(hears(*listener, "expired"));
    EXPECT_EQ(listener->received, set + expired);
  }
}

TEST_F(ChannelsTest, ANodeThatIsGoneHasNoListenersAndOneThatComesBackHasThemAgain) {
  start_three();
  wait_for_version();
  const auto speaker = connect(2);
  {
    const auto listener = connect(0);
    ask(*listener, "SUBSCRIBE news");
    EXPECT_TRUE(run_until([&] { return ask(*speaker, "PUBLISH news one") == ":1\r\n"; }));
    machines_[0]->crash();
  }
  EXPECT_TRUE(run_until([&] { return ask(*speaker, "PUBLISH news two") == ":0\r\n"; }));
  start(0);
  EXPECT_TRUE(run_until(
      [this] { return replica(0)->cluster_version() >= model::kClusterVersionCollections; }));
  const auto listener = connect(0);
  ask(*listener, "SUBSCRIBE news");
  EXPECT_TRUE(run_until([&] { return ask(*speaker, "PUBLISH news three") == ":1\r\n"; }));
  EXPECT_TRUE(hears(*listener, "three"));
}

TEST_F(ChannelsTest, WithoutShardsALostFollowerCostsBroadcastClientsNoCache) {
  start_three();
  wait_for_version();
  const std::size_t first = *leader();
  const auto client = connect(first);
  const auto writer = connect(first);
  ask(*client, "HELLO 3");
  ask(*client, "CLIENT TRACKING ON BCAST");
  scheduler_.run_until(scheduler_.now() + Duration::seconds(3));
  machines_[(first + 1) % 3]->crash();
  scheduler_.run_until(scheduler_.now() + Duration::seconds(5));
  ask(*writer, "SET key 1");
  EXPECT_TRUE(hears(*client, "key"));
  EXPECT_FALSE(client->received.contains("invalidate\r\n_"));
}

TEST_F(ChannelsTest, AfterAPartitionBothSidesRelearnSubscribers) {
  start_three();
  wait_for_version();
  const auto here = connect(0);
  const auto there = connect(1);
  const auto speaker = connect(1);
  const auto other = connect(0);
  ask(*here, "SUBSCRIBE news");
  ask(*there, "SUBSCRIBE news");
  EXPECT_TRUE(run_until([&] { return ask(*speaker, "PUBLISH news one") == ":2\r\n"; }));
  fabric_.partition("n1", "n2");
  EXPECT_TRUE(run_until([&] { return ask(*speaker, "PUBLISH news two") == ":1\r\n"; }));
  fabric_.heal_all();
  EXPECT_TRUE(run_until([&] { return ask(*speaker, "PUBLISH news three") == ":2\r\n"; }));
  EXPECT_TRUE(run_until([&] { return ask(*other, "PUBLISH news four") == ":2\r\n"; }));
  EXPECT_TRUE(hears(*here, "three"));
  EXPECT_TRUE(hears(*there, "four"));
}

}  // namespace
}  // namespace ostraka::node
