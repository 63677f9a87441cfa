// Commands on streams: replies in both protocols, and what BLOCK waits for.
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace ostraka::gateway::resp::testing {
namespace {

using base::Duration;

const std::string kOne = "*2\r\n$3\r\n1-0\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n";
const std::string kTwo = "*2\r\n$3\r\n2-0\r\n*2\r\n$1\r\nf\r\n$1\r\nw\r\n";

// The XREAD reply for the entries of one stream.
std::string read_of(const std::string& key, const std::string& entries, int count = 1) {
  return "*1\r\n*2\r\n$" + std::to_string(key.size()) + "\r\n" + key + "\r\n*" +
         std::to_string(count) + "\r\n" + entries;
}

class Streams : public ::testing::Test {
 protected:
  // Sends a command and expects no reply yet.
  void block(Client& client, const std::string& args) {
    EXPECT_EQ(client.command(args), "") << args;
  }
  std::string later(Client& client) {
    world_.settle();
    return client.take();
  }

  World world_;
  std::unique_ptr<Client> client_ = world_.connect();
  std::unique_ptr<Client> other_ = world_.connect();
  std::unique_ptr<Client> third_ = world_.connect();
};

TEST_F(Streams, EntriesAreReadFromWhereTheClientSays) {
  EXPECT_EQ(client_->command("XADD s 1 f v"), "$3\r\n1-0\r\n");
  EXPECT_EQ(client_->command("XADD s 2-0 f w"), "$3\r\n2-0\r\n");
  EXPECT_EQ(client_->command("XLEN s"), ":2\r\n");
  EXPECT_EQ(client_->command("XRANGE s (1 +"), "*1\r\n" + kTwo);
  EXPECT_EQ(client_->command("XREVRANGE s + - COUNT 5"), "*2\r\n" + kTwo + kOne);
  EXPECT_EQ(client_->command("XREAD COUNT 1 STREAMS none s 0 0"), read_of("s", kOne));
  EXPECT_EQ(client_->command("XREAD STREAMS s $"), "*-1\r\n");
  EXPECT_EQ(client_->command("XADD none NOMKSTREAM * f v"), "$-1\r\n");
  client_->command("HELLO 3");
  EXPECT_EQ(client_->command("XREAD STREAMS s 1"), "%1\r\n$1\r\ns\r\n*1\r\n" + kTwo);
}

TEST_F(Streams, WhatIsMissingIsNamedAsRedisNamesIt) {
  client_->command("XADD s 1 f v");
  EXPECT_EQ(client_->command("XREADGROUP GROUP g c STREAMS s >"),
            "-NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option\r\n");
  EXPECT_EQ(client_->command("XGROUP SETID s g 0"),
            "-NOGROUP No such consumer group 'g' for key name 's'\r\n");
  EXPECT_EQ(client_->command("XACK s g x"), ":0\r\n");
  client_->command("XGROUP CREATE s g 0");
  EXPECT_EQ(client_->command("XACK s g x"),
            "-ERR Invalid stream ID specified as stream command argument\r\n");
  client_->command("SET string v");
  EXPECT_EQ(client_->command("XREAD STREAMS s string x 0"),
            "-ERR Invalid stream ID specified as stream command argument\r\n");
  EXPECT_EQ(client_->command("XREAD STREAMS string s 0 x"),
            "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n");
}

TEST_F(Streams, OneEntryServesAllWhoRead) {
  client_->command("XADD s 1 f v");
  block(*client_, "XREAD BLOCK 0 STREAMS s $");
  block(*other_, "XREAD COUNT 1 BLOCK 0 STREAMS none s 0 1");
  third_->command("XADD s 2 f w");
  EXPECT_EQ(later(*client_), read_of("s", kTwo));
  EXPECT_EQ(later(*other_), read_of("s", kTwo));
  EXPECT_EQ(third_->command("XREAD BLOCK 0 STREAMS s 0"), read_of("s", kOne + kTwo, 2));
  EXPECT_EQ(world_.router.waiters(), 0U);
}

TEST_F(Streams, OneEntryServesOneConsumerOfAGroup) {
  client_->command("XGROUP CREATE s g $ MKSTREAM");
  block(*client_, "XREADGROUP GROUP g a BLOCK 0 STREAMS s >");
  block(*other_, "XREADGROUP GROUP g b BLOCK 0 STREAMS s >");
  third_->command("XADD s 1 f v");
  EXPECT_EQ(later(*client_), read_of("s", kOne));
  EXPECT_EQ(later(*other_), "");
  third_->command("XADD s 2 f w");
  EXPECT_EQ(later(*other_), read_of("s", kTwo));
  EXPECT_EQ(third_->command("XACK s g 1 2"), ":2\r\n");
}

TEST_F(Streams, AClientThatBlocksInVainIsNotified) {
  client_->command("XGROUP CREATE s g $ MKSTREAM");
  block(*client_, "XREADGROUP GROUP g a BLOCK 0 STREAMS s >");
  block(*other_, "XREAD BLOCK 0 STREAMS s 0");
  third_->command("XGROUP DESTROY s g");
  EXPECT_EQ(later(*client_),
            "-NOGROUP the consumer group this client was blocked on no longer exists\r\n");
  third_->command("XGROUP CREATE s g $");
  block(*client_, "XREADGROUP GROUP g a BLOCK 0 STREAMS s >");
  third_->command("DEL s");
  EXPECT_EQ(later(*client_), "-UNBLOCKED the stream key no longer exists\r\n");
  third_->command("XADD s 1 f v");
  EXPECT_EQ(later(*other_), read_of("s", kOne));
  block(*client_, "XREAD BLOCK 200 STREAMS s $");
  world_.run(Duration::milliseconds(250));
  EXPECT_EQ(client_->take(), "*-1\r\n");
  EXPECT_EQ(world_.router.waiters(), 0U);
}

TEST_F(Streams, AClientBlockedInAFlushedDatabaseIsNotified) {
  for (const char* emptying : {"FLUSHDB", "FLUSHALL", "SWAPDB 0 1"}) {
    client_->command("XGROUP CREATE s g $ MKSTREAM");
    block(*client_, "XREADGROUP GROUP g a BLOCK 0 STREAMS s >");
    third_->command(emptying);
    EXPECT_EQ(later(*client_), "-UNBLOCKED the stream key no longer exists\r\n") << emptying;
  }
}

TEST_F(Streams, ATransactionNeverWaits) {
  client_->command("XGROUP CREATE s g $ MKSTREAM");
  client_->command("MULTI");
  client_->command("XADD s 1 f v");
  client_->command("XREADGROUP GROUP g a BLOCK 0 STREAMS s >");
  client_->command("XREAD BLOCK 0 STREAMS s $");
  EXPECT_EQ(client_->command("EXEC"), "*3\r\n$3\r\n1-0\r\n" + read_of("s", kOne) + "*-1\r\n");
}

}  // namespace
}  // namespace ostraka::gateway::resp::testing
