// SCAN returns every key that exists throughout the scan, despite concurrent changes and whichever
// node serves each page.
#include "base/hash.h"
#include "base/prng.h"
#include "gateway/resp/testing/test_world.h"
#include "gateway/resp/types/key/scan_cursor.h"

#include <gtest/gtest.h>

#include <map>
#include <set>

namespace ostraka::gateway::resp {
namespace {

using testing::Client;
using testing::World;

struct Page {
  std::string cursor;
  std::vector<std::string> keys;
};

// *2 $n cursor *n $n key …
Page parse_page(const std::string& reply) {
  Page page;
  std::vector<std::string> lines;
  std::size_t at = 0;
  while (at < reply.size()) {
    const std::size_t end = reply.find("\r\n", at);
    lines.push_back(reply.substr(at, end - at));
    at = end + 2;
  }
  if (lines.size() < 4) {
    return page;
  }
  page.cursor = lines[2];
  for (std::size_t i = 5; i < lines.size(); i += 2) {
    page.keys.push_back(lines[i]);
  }
  return page;
}

void fill(Client& client, const std::string& prefix, int count) {
  std::string bytes;
  for (int i = 0; i < count; ++i) {
    bytes += testing::encode({"SET", prefix + std::to_string(i), "v"});
  }
  client.ask(bytes);
}

std::map<std::string, int> scan_all(Client& client, const std::string& options) {
  std::map<std::string, int> seen;
  std::string cursor = "0";
  do {
    const Page page = parse_page(client.command("SCAN " + cursor + " " + options));
    EXPECT_FALSE(page.cursor.empty());
    for (const std::string& key : page.keys) {
      ++seen[key];
    }
    cursor = page.cursor;
  } while (!cursor.empty() && cursor != "0");
  return seen;
}

TEST(ScanCursor, SeparatorsAreTheShortestPrefixesBetweenTwoKeys) {
  EXPECT_EQ(separator_of("abc", "abd"), "abd");
  EXPECT_EQ(separator_of("abc", "b"), "b");
  EXPECT_EQ(separator_of("abc", "bcd"), "b");
  EXPECT_EQ(separator_of("ab", "abcd"), "abc");
  EXPECT_EQ(separator_of("", "abcd"), "a");
}

constexpr std::uint64_t kExactInADouble = std::uint64_t{1} << 53U;

TEST(ScanCursor, DecodingIsTheInverseOfEncoding) {
  base::Prng prng(3);
  for (int i = 0; i < 4000; ++i) {
    const bool is_short = i % 2 == 0;
    const CursorFormat& format = is_short ? kShortCursors : kLongCursors;
    std::string bytes;
    for (std::uint64_t n = 1 + prng.below(format.direct_bytes_max); n > 0; --n) {
      bytes.push_back(static_cast<char>(prng.below(256)));
    }
    const std::string tail = bytes.substr(0, format.tail_bytes_max);
    const auto number = static_cast<std::uint32_t>(prng.below(format.anchor_numbers()));
    const std::uint64_t direct = encode_direct(format, bytes);
    const std::uint64_t anchored = encode_anchored(format, number, tail);
    for (const std::uint64_t cursor : {direct, anchored}) {
      EXPECT_LT(cursor, std::uint64_t{1} << 63U);
      EXPECT_EQ(cursor < kExactInADouble, is_short);
      EXPECT_EQ(obfuscate_cursor(cursor) < kExactInADouble, is_short);
      EXPECT_EQ(obfuscate_cursor(obfuscate_cursor(cursor)), cursor);
      EXPECT_FALSE(is_short && decode_cursor(obfuscate_cursor(cursor)).has_value());
      const auto decoded = decode_cursor(cursor);
      ASSERT_TRUE(decoded.has_value());
      EXPECT_EQ(decoded->anchor, cursor == direct ? std::nullopt : std::optional(number));
      EXPECT_EQ(decoded->tail, cursor == direct ? bytes : tail);
    }
  }
}

TEST(ScanCursor, LongCursorsAreThoseOfOlderReleases) {
  EXPECT_EQ(encode_direct(kLongCursors, "ab"), 0x0261'6200'0000'0000U);
  EXPECT_EQ(encode_anchored(kLongCursors, 0xabc'def1, "ab"), 0x5abc'def1'6162'0000U);
}

TEST(ScanCursor, NumbersThatNobodyGaveAreRefusedOrBoundedPositions) {
  EXPECT_FALSE(decode_cursor(~std::uint64_t{0}).has_value());
  EXPECT_FALSE(decode_cursor(std::uint64_t{1}).has_value());  // a position without length
  EXPECT_FALSE(decode_cursor((std::uint64_t{1} << 56U) | 1U).has_value());  // bytes beyond length
  base::Prng prng(4);
  for (int i = 0; i < 4000; ++i) {
    const std::uint64_t number = prng.next() >> (i % 2 == 0 ? 0U : 11U);
    const auto decoded = decode_cursor(number);
    if (!decoded.has_value()) {
      continue;
    }
    const CursorFormat& format = number < kExactInADouble ? kShortCursors : kLongCursors;
    EXPECT_EQ(decoded->anchor ? encode_anchored(format, *decoded->anchor, decoded->tail)
                              : encode_direct(format, decoded->tail),
              number);
  }
}

// SCAN, HSCAN, SSCAN and ZSCAN, each over the same names.
class ScanCommands : public ::testing::TestWithParam<std::string> {
 protected:
  void add(const std::vector<std::string>& names) {
    std::string bytes;
    for (const std::string& name : names) {
      bytes += GetParam() == "SCAN"      ? testing::encode({"SET", name, "1"})
               : GetParam() == "HSCAN c" ? testing::encode({"HSET", "c", name, "1"})
               : GetParam() == "SSCAN c" ? testing::encode({"SADD", "c", name})
                                         : testing::encode({"ZADD", "c", "1", name});
      expected[name] = 1;
    }
    client->ask(bytes);
  }
  void SetUp() override {
    std::vector<std::string> names;
    for (int i = 0; i < 150; ++i) {
      names.push_back("k" + std::to_string(i));
      names.push_back("some:long:prefix:" + std::to_string(i));
    }
    add(names);
  }
  // Returns the next cursor.
  std::uint64_t read_page(std::uint64_t cursor, int count = 5) {
    const Page page = parse_page(client->command(GetParam() + " " + std::to_string(cursor) +
                                                 " COUNT " + std::to_string(count)));
    for (const std::string& name : page.keys) {
      if (name != "1") {
        ++seen[name];
      }
    }
    return page.cursor.empty() ? 0 : std::stoull(page.cursor);
  }

  World world;
  std::unique_ptr<Client> client = world.connect();
  std::map<std::string, int> expected;
  std::map<std::string, int> seen;
};

INSTANTIATE_TEST_SUITE_P(All, ScanCommands,
                         ::testing::Values("SCAN", "HSCAN c", "SSCAN c", "ZSCAN c"));

TEST_P(ScanCommands, EveryCursorIsExactInADouble) {
  for (std::uint64_t cursor = read_page(0); cursor != 0; cursor = read_page(cursor)) {
    ASSERT_LT(cursor, kExactInADouble);
  }
  EXPECT_EQ(seen, expected);
}

TEST_P(ScanCommands, AScanSurvivesTheChangeOfTheClusterVersion) {
  for (const int pages_before : {3, 40}) {
    seen.clear();
    world.info.version = model::ClusterVersion{3};
    std::uint64_t cursor = 0;
    for (int page = 0; page < pages_before; ++page) {
      cursor = read_page(cursor);
    }
    ASSERT_GE(cursor, kExactInADouble) << "older nodes read only long cursors";
    world.info.version = model::ClusterVersion{4};
    while ((cursor = read_page(cursor)) != 0) {
      ASSERT_LT(cursor, kExactInADouble);
    }
    EXPECT_EQ(seen, expected);
  }
}

TEST_P(ScanCommands, ElementsWithTheSameShortCursorComeOnce) {
  std::map<std::uint64_t, std::string> by_cursor;
  for (int i = 0;; ++i) {
    const std::string name = "twin" + std::to_string(i);
    const auto [first, is_new] = by_cursor.emplace(base::hash64(name) >> 32U, name);
    if (!is_new) {
      add({first->second, name});
      break;
    }
  }
  std::uint64_t cursor = read_page(0, 1);
  for (std::size_t page = 0; cursor != 0 && page < expected.size(); ++page) {
    cursor = read_page(cursor, 1);
  }
  EXPECT_EQ(cursor, 0U);
  EXPECT_EQ(seen, expected);
}

TEST(Scan, GivesEveryKeyOnce) {
  World world;
  const auto client = world.connect();
  fill(*client, "some:long:prefix:", 500);
  fill(*client, "x", 30);
  const auto seen = scan_all(*client, "COUNT 7");
  EXPECT_EQ(seen.size(), 530U);
  for (const auto& [key, times] : seen) {
    EXPECT_EQ(times, 1) << key;
  }
}

TEST(Scan, MatchTypeAndCount) {
  World world;
  const auto client = world.connect();
  fill(*client, "a", 30);
  fill(*client, "b", 30);
  EXPECT_EQ(scan_all(*client, "MATCH a*").size(), 30U);
  EXPECT_EQ(scan_all(*client, "MATCH a1? COUNT 3").size(), 10U);
  EXPECT_EQ(scan_all(*client, "TYPE string").size(), 60U);
  EXPECT_EQ(scan_all(*client, "TYPE hash").size(), 0U);
  EXPECT_EQ(client->command("SCAN 0 COUNT 0"), "-ERR syntax error\r\n");
  EXPECT_EQ(client->command("SCAN 0 COUNT x"), "-ERR value is not an integer or out of range\r\n");
  EXPECT_EQ(client->command("SCAN x"), "-ERR invalid cursor\r\n");
  EXPECT_EQ(client->command("SCAN 18446744073709551615"), "-ERR invalid cursor\r\n");
}

// Long keys need stored anchors, but few pages write an anchor.
TEST(Scan, StoresFewAnchors) {
  World world;
  const auto client = world.connect();
  fill(*client, "some:long:prefix:", 1000);
  const std::uint64_t before = world.router.writes;
  EXPECT_EQ(scan_all(*client, "COUNT 10").size(), 1000U);
  const std::uint64_t first = world.router.writes - before;
  EXPECT_GT(first, 0U);
  EXPECT_LT(first, 20U);
  // A second scan reuses the anchors.
  EXPECT_EQ(scan_all(*client, "COUNT 10").size(), 1000U);
  EXPECT_EQ(world.router.writes - before, first);
}

TEST(Scan, EveryNodeHonoursEveryCursor) {
  World world;
  world.add_server({});
  world.add_server({});
  std::vector<std::unique_ptr<Client>> clients;
  for (std::size_t node = 0; node < 3; ++node) {
    world.connect_to = node;
    clients.push_back(world.connect());
  }
  fill(*clients[0], "some:long:prefix:", 300);
  std::set<std::string> seen;
  std::string cursor = "0";
  std::size_t pages = 0;
  do {
    const Page page = parse_page(clients[pages++ % 3]->command("SCAN " + cursor + " COUNT 5"));
    ASSERT_FALSE(page.cursor.empty());
    seen.insert(page.keys.begin(), page.keys.end());
    cursor = page.cursor;
  } while (cursor != "0");
  EXPECT_EQ(seen.size(), 300U);
}

TEST(Scan, KeysThatStayAreGivenWhileOthersComeAndGo) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    World world({}, seed);
    const auto client = world.connect();
    base::Prng prng(seed);
    const std::string prefix = prng.chance(1, 2) ? "k" : "some:long:prefix:";
    fill(*client, prefix, 100);
    std::set<std::string> seen;
    std::string cursor = "0";
    do {
      const Page page = parse_page(client->command("SCAN " + cursor + " COUNT 4"));
      ASSERT_FALSE(page.cursor.empty());
      seen.insert(page.keys.begin(), page.keys.end());
      cursor = page.cursor;
      // Odd-numbered keys stay; even-numbered keys and new keys change.
      for (int i = 0; i < 5; ++i) {
        const std::string name = prefix + std::to_string(prng.below(50) * 2);
        const std::string newcomer = name + ":" + std::to_string(prng.below(100));
        client->command(prng.chance(1, 2) ? "DEL " + name : "SET " + newcomer + " 1");
      }
    } while (cursor != "0");
    for (int i = 1; i < 100; i += 2) {
      EXPECT_TRUE(seen.contains(prefix + std::to_string(i))) << i << " seed " << seed;
    }
  }
}

TEST(Scan, ACursorThatHasExpiredIsRefused) {
  World world;
  world.add_server({});
  const auto client = world.connect();
  fill(*client, "some:long:prefix:", 100);
  const Page page = parse_page(client->command("SCAN 0 COUNT 10"));
  world.router.advance(3'600'001);
  world.connect_to = 1;
  const auto elsewhere = world.connect();
  EXPECT_EQ(elsewhere->command("SCAN " + page.cursor),
            "-ERR invalid cursor: it has expired or was never given; start at 0\r\n");
}

TEST(Scan, SurvivesFlushallAndAnEmptyKey) {
  World world;
  const auto client = world.connect();
  fill(*client, "some:long:prefix:", 100);
  const Page page = parse_page(client->command("SCAN 0 COUNT 10"));
  client->command("FLUSHALL");
  EXPECT_EQ(client->command("SCAN " + page.cursor), "*2\r\n$1\r\n0\r\n*0\r\n");
  client->command("SET '' 1");
  client->command("SET b 1");
  EXPECT_EQ(scan_all(*client, "COUNT 1").size(), 2U);
}

TEST(Scan, ExpiredKeysDoNotStopIt) {
  World world;
  const auto client = world.connect();
  std::string bytes;
  for (int i = 0; i < 50; ++i) {
    bytes += testing::encode({"SET", "some:long:key:" + std::to_string(i), "v", "EX", "1"});
  }
  client->ask(bytes);
  client->command("SET some:long:key:z 1");
  world.router.advance(2000);
  EXPECT_EQ(scan_all(*client, "COUNT 2").size(), 1U);
}

}  // namespace
}  // namespace ostraka::gateway::resp
