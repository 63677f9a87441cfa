// Requests that another reactor has prepared must behave exactly like requests parsed in place.
#include "gateway/resp/prepared/prepared_requests.h"

#include "base/prng.h"
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using testing::encode;

PreparedRequests prepared_from(const std::string& piece, std::uint64_t position) {
  std::string notes;
  make_request_scanner({}, model::KeyspaceId(7))(piece, notes);
  PreparedRequests prepared;
  if (!notes.empty()) {
    prepared.add(position, notes);
  }
  return prepared;
}

TEST(PreparedRequests, AreFoundAfterTheRestOfAnEarlierRequest) {
  const std::string rest = "lue\r\n";
  const std::string get = encode({"get", "k"});
  const std::string incr = encode({"INCR", "n"});
  PreparedRequests prepared = prepared_from(rest + get + incr + "*2\r\n$3\r\nGE", 100);
  PreparedRequest request;
  EXPECT_FALSE(prepared.take(90, {}, request));
  ASSERT_TRUE(prepared.take(105, get, request));
  EXPECT_EQ(request.spec->id, CommandId::get);
  EXPECT_EQ(request.arguments, (std::vector<base::ByteView>{"get", "k"}));
  EXPECT_FALSE(request.command.empty());
  EXPECT_EQ(request.keyspace, model::KeyspaceId(7));
  ASSERT_TRUE(prepared.take(105 + get.size(), incr, request));
  EXPECT_EQ(request.size, incr.size());
  EXPECT_TRUE(request.command.empty());
  EXPECT_TRUE(prepared.empty());
}

TEST(PreparedRequests, AValueThatLooksLikeARequestIsSkipped) {
  const std::string inside = encode({"SET", "k", "wrong"});
  const std::string get = encode({"GET", "k"});
  PreparedRequests prepared = prepared_from(inside + "\r\n" + get, 50);
  PreparedRequest request;
  ASSERT_TRUE(prepared.take(50 + inside.size() + 2, get, request));
  EXPECT_EQ(request.spec->id, CommandId::get);
}

TEST(PreparedRequests, AreBoundedWhileTheConnectionDoesNotRead) {
  const std::string ping = encode({"PING"});
  std::string notes;
  make_request_scanner({}, model::KeyspaceId(7))(ping, notes);
  PreparedRequests prepared;
  constexpr std::size_t kPieces = 10'000;
  for (std::size_t i = 0; i < kPieces; ++i) {
    prepared.add(i * ping.size(), notes);
  }
  PreparedRequest request;
  EXPECT_TRUE(prepared.take(0, ping, request));
  EXPECT_FALSE(prepared.take((kPieces - 1) * ping.size(), ping, request));
}

std::string random_request(base::Prng& prng) {
  const std::string key = "k" + std::to_string(prng.below(4));
  const std::vector<std::vector<std::string>> others = {
      {"SELECT", std::to_string(prng.below(2))},
      {"SET", key, "v", "EX", "100"},
      {"SET", key, "\r\n" + encode({"SET", key, "wrong"}) + encode({"GET", key})},
      {"SET", key, std::string(prng.below(5000), 'v')},
      {"SET", key, ""},
      {"GET"},
      {"INCR", key},
      {"MULTI"},
      {"EXEC"},
      {"DISCARD"},
      {"WATCH", key},
      {"CLIENT", "TRACKING", prng.chance(1, 2) ? "ON" : "OFF", "NOLOOP"},
      {"CLIENT", "GETNAME"},
      {"NOSUCH", key},
      {}};
  switch (prng.below(8)) {
    case 0:
      return "GET " + key + "\r\n";
    case 1:
    case 2:
      return encode(others[prng.below(others.size())]);
    case 3:
    case 4:
      return encode({"set", key, std::to_string(prng.below(1000))});
    default:
      return encode({"GET", key});
  }
}

// The replies, and the commands that have reached the router.
std::pair<std::string, std::vector<std::string>> play(std::uint64_t seed, std::size_t reactors) {
  std::vector<std::string> commands;
  testing::World world({}, seed, reactors);
  world.router.before_call = [&commands](const router::Call& call) {
    commands.push_back((call.read_only ? "read " : "write ") + std::string(call.command.view()));
    return std::optional<base::Error>();
  };
  const auto client = world.connect();
  base::Prng prng(seed);
  std::string input;
  for (int i = 0; i < 400; ++i) {
    input += random_request(prng);
  }
  // The pieces end anywhere within a request.
  for (std::size_t at = 0; at < input.size();) {
    const std::string piece = input.substr(at, 1 + prng.below(prng.chance(1, 8) ? 8000 : 300));
    client->send(piece);
    world.run(base::Duration::microseconds(prng.between(0, 600)));
    at += piece.size();
  }
  world.settle();
  return {client->take(), commands};
}

TEST(PreparedRequests, GiveTheSameCommandsAndRepliesAsOneReactor) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    const auto expected = play(seed, 1);
    ASSERT_GT(expected.second.size(), 50U);
    ASSERT_EQ(play(seed, 3), expected) << "seed " << seed;
  }
}

TEST(PreparedRequests, DoNotLiftTheLimitsOfAnUnauthenticatedClient) {
  Options options;
  options.password = "secret";
  testing::World world(options, 1, 2);
  EXPECT_EQ(world.connect()->command("GET k"), "-NOAUTH Authentication required.\r\n");
  EXPECT_EQ(world.connect()->command("MGET 1 2 3 4 5 6 7 8 9 10"),
            "-ERR Protocol error: unauthenticated multibulk length\r\n");
}

}  // namespace
}  // namespace ostraka::gateway::resp
