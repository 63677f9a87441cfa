// notify-keyspace-events: which events are published, and on which channels.
// storage/kv/notifications/key_changes_test.cc tests the event names.
#include "gateway/resp/pubsub/keyspace_notifications.h"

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

class KeyEvents : public ::testing::Test {
 protected:
  KeyEvents() { listener->command("PSUBSCRIBE __key*"); }

  std::string set(const std::string& classes) {
    return writer->command("CONFIG SET notify-keyspace-events " + classes);
  }
  // Runs the command and returns "channel message" for each notification.
  std::vector<std::string> events(const std::string& command) {
    writer->command(command);
    const std::vector<std::string> strings = strings_of(listener->take());
    std::vector<std::string> found;
    for (std::size_t i = 0; i + 3 < strings.size(); i += 4) {
      found.push_back(strings[i + 2] + " " + strings[i + 3]);
    }
    return found;
  }

  World world;
  std::unique_ptr<Client> listener = world.connect();
  std::unique_ptr<Client> writer = world.connect();
};

using Events = std::vector<std::string>;

TEST_F(KeyEvents, ArePublishedOnTheRequestedChannels) {
  EXPECT_EQ(events("SET k 1"), Events());
  set("KEA");
  EXPECT_EQ(events("SET k 1"), (Events{"__keyspace@0__:k set", "__keyevent@0__:set k"}));
  set("KA");
  EXPECT_EQ(events("DEL k"), (Events{"__keyspace@0__:k del"}));
  set("A");
  EXPECT_EQ(events("SET k 1"), Events());
  set("E$");
  EXPECT_EQ(events("DEL k"), Events());
  writer->command("SELECT 3");
  EXPECT_EQ(events("INCR k"), (Events{"__keyevent@3__:incrby k"}));
  set("''");
  EXPECT_EQ(events("INCR k"), Events());
}

TEST_F(KeyEvents, ATransactionPublishesItsEventsWhenItIsExecuted) {
  set("EA");
  writer->command("MULTI");
  EXPECT_EQ(events("RPUSH l a"), Events());
  writer->command("LPOP l");
  EXPECT_EQ(events("EXEC"),
            (Events{"__keyevent@0__:rpush l", "__keyevent@0__:lpop l", "__keyevent@0__:del l"}));
}

TEST_F(KeyEvents, WhatIsComputedIsCalledByItsCommand) {
  set("EA");
  EXPECT_EQ(events("INCRBYFLOAT f 0.5"), (Events{"__keyevent@0__:incrbyfloat f"}));
  EXPECT_EQ(events("HINCRBYFLOAT h f 0.5"), (Events{"__keyevent@0__:hincrbyfloat h"}));
  events("SADD s b a");
  EXPECT_EQ(events("SORT s ALPHA STORE l"), (Events{"__keyevent@0__:sortstore l"}));
  EXPECT_EQ(events("SORT nope STORE l"), (Events{"__keyevent@0__:del l"}));
}

TEST_F(KeyEvents, AStringThatIsNotThereIsMissed) {
  set("Em");
  EXPECT_EQ(events("GET k"), (Events{"__keyevent@0__:keymiss k"}));
  writer->command("SET k 1");
  EXPECT_EQ(events("GET k"), Events());
}

TEST_F(KeyEvents, TheSettingHasRedisLetters) {
  EXPECT_EQ(set("nmKEg"), "+OK\r\n");
  EXPECT_EQ(strings_of(writer->command("CONFIG GET notify-keyspace-events")).back(), "gnKEm");
  EXPECT_TRUE(set("Kq").starts_with("-ERR CONFIG SET failed"));
  EXPECT_EQ(strings_of(writer->command("CONFIG GET notify-keyspace-events")).back(), "gnKEm");
  EXPECT_EQ(format_event_classes(*parse_event_classes("KEg$lshzxetd")), "AKE");
}

TEST(StoredOver, AKeyIsNotNewAgain) {
  testing::World world;
  const auto writer = world.connect();
  const auto listener = world.connect();
  writer->command("GEOADD from 1 1 7");
  writer->command("CONFIG SET notify-keyspace-events En");
  listener->command("SUBSCRIBE __keyevent@0__:new");
  for (const char* storing : {"SORT from STORE to", "GEORADIUS from 1 1 1 km STORE to"}) {
    writer->command("DEL to");
    writer->command(storing);
    EXPECT_NE(listener->take(), "");
    writer->command(storing);
    EXPECT_EQ(listener->take(), "");
  }
}

}  // namespace
}  // namespace ostraka::gateway::resp
