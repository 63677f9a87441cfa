// GET of a string that is too long for one result, and the commands that refuse such a string.
#include "codec/types/long_string.h"
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>

namespace ostraka::gateway::resp {
namespace {

class LongGet : public ::testing::Test {
 protected:
  static constexpr std::size_t kLength = codec::kWholeStringBytesMax + 3;

  LongGet() {
    world.router.raise_version(model::kClusterVersionChunkedStrings);
    other->command("SET k abc");
    other->command(writing_end("xyz"));
  }

  static std::string writing_end(const std::string& end) {
    return "SETRANGE k " + std::to_string(kLength - end.size()) + " " + end;
  }
  static std::string request(const std::string& words) {
    return testing::encode(testing::split(words));
  }
  // What the client has received, with "..." in place of the string's zeros.
  std::string received() {
    world.run(base::Duration::seconds(5));
    std::string bytes = client->take();
    if (const std::size_t first = bytes.find('\0'); first != std::string::npos) {
      const std::string zeros(kLength - 6, '\0');
      bytes.replace(first, zeros.size(),
                    base::ByteView(bytes).substr(first).starts_with(zeros) ? "..." : "damaged");
    }
    return bytes.substr(0, 300);
  }
  // Sends the requests, and runs the command between the first read and the timestamp.
  void send_with_rival(const std::string& requests, const std::string& command) {
    world.router.hold = true;
    client->send(requests);
    world.settle();
    other->send(request(command));
    world.settle();
    world.router.hold = false;
    world.router.release();
  }

  const std::string head = "$" + std::to_string(kLength) + "\r\n";
  testing::World world;
  std::unique_ptr<testing::Client> client = world.connect();
  std::unique_ptr<testing::Client> other = world.connect();
};

TEST_F(LongGet, SendsOneVersionInOrderAsTheClientTakesIt) {
  client->command("HELLO 3");
  client->command("SUBSCRIBE news");
  client->stop_reading();
  send_with_rival(request("STRLEN none") + request("GET k") + request("EXISTS k"), "PING");
  world.run(base::Duration::seconds(1));
  EXPECT_LT(world.router.read_consistency.size(), 16U) << "the client has taken no part";
  other->command(writing_end("new"));
  other->command("PUBLISH news hello");
  other->command("DEL k");
  for (int i = 0; i < 5; ++i) {  // longer than the lease
    world.run(base::Duration::seconds(8));
    world.router.advance(8000);
  }
  int failures = 3;
  world.router.before_call = [&failures](const router::Call&) {
    return failures-- > 0 ? std::optional(base::Error{base::ErrorCode::busy, {}}) : std::nullopt;
  };
  client->read_on();
  EXPECT_EQ(received(), ":0\r\n" + head + "abc...xyz\r\n" +
                            ">3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$5\r\nhello\r\n:1\r\n");
  EXPECT_EQ(client->command("PING"), "+PONG\r\n");
}

TEST_F(LongGet, NeverShowsTheEffectOfALaterCommand) {
  send_with_rival(request("GET k") + request(writing_end("new")), "PING");
  const std::string replies = received();
  EXPECT_TRUE(replies.starts_with("-TRYAGAIN a string above 64 MB changed")) << replies;
  EXPECT_TRUE(replies.ends_with("\r\n:" + std::to_string(kLength) + "\r\n")) << replies;
}

TEST_F(LongGet, SendsANewerValueIfNoCommandFollows) {
  send_with_rival(request("GET k"), writing_end("new"));
  EXPECT_EQ(received(), head + "abc...new\r\n");
  send_with_rival(request("GET k"), "SET k short");
  EXPECT_EQ(received(), "$5\r\nshort\r\n");
}

TEST_F(LongGet, FailsWithAnErrorBeforeItsFirstByteAndDisconnectsAfterIt) {
  std::size_t calls_left = 1;
  world.router.before_call = [&calls_left](const router::Call&) -> std::optional<base::Error> {
    if (calls_left == 0) {
      return base::Error{base::ErrorCode::busy, {}};
    }
    --calls_left;
    return std::nullopt;
  };
  EXPECT_TRUE(client->command("GET k").starts_with("-"));
  EXPECT_EQ(client->command("PING"), "+PONG\r\n");
  calls_left = 4;
  client->send(request("GET k"));
  world.run(base::Duration::seconds(20));
  EXPECT_TRUE(client->take().starts_with(head + "abc"));
  EXPECT_TRUE(client->is_closed());
}

TEST_F(LongGet, OtherCommandsThatNeedTheWholeStringNameTheLimit) {
  const std::string refusal =
      "-ERR this command handles at most 64 MB of a string: use GETRANGE and SETRANGE\r\n";
  client->command("RPUSH names k");
  for (const std::string words :
       {"GETDEL k", "GETEX k", "GETSET k v", "SET k v GET", "GETRANGE k 0 -1", "DUMP k", "LCS k k",
        "INCRBYFLOAT k 1", "BITOP NOT to k", "SORT names BY nosort GET *",
        "SORT names BY * ALPHA"}) {
    EXPECT_EQ(client->command(words), refusal) << words;
  }
  EXPECT_EQ(client->command("MGET none k"), "*2\r\n$-1\r\n" + refusal);
  client->command("MULTI");
  client->command("GET k");
  client->command("INCRBYFLOAT k 1");
  EXPECT_EQ(client->command("EXEC"), "*2\r\n" + refusal + "-ERR value is not a valid float\r\n");
  EXPECT_EQ(client->command("OBJECT ENCODING k"), "$3\r\nraw\r\n");
  EXPECT_EQ(client->command("OBJECT REFCOUNT k"), ":1\r\n");
  EXPECT_EQ(client->command("GETRANGE k -3 -1"), "$3\r\nxyz\r\n");
}

}  // namespace
}  // namespace ostraka::gateway::resp
