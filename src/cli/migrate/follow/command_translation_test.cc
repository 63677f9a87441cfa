// Tests of the translation of commands as Redis 5 to 8.8 and Valkey 9 replicate them.
#include "cli/migrate/follow/command_translation.h"

#include "codec/rdb/encoding.h"
#include "codec/rdb/value.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <iterator>
#include <sstream>
#include <string>
#include <vector>

namespace ostraka::migrate {
namespace {

constexpr std::int64_t kNowMs = 5000;

CommandArguments words_of(const std::string& line) {
  std::istringstream in(line);
  return {std::istream_iterator<std::string>(in), {}};
}

// A deferred expiry time is shown as @ms.
std::string translated(const std::string& line) {
  DeferredExpiries deferred;
  std::vector<std::string> lines;
  for (CommandArguments& words : translate_command(words_of(line), kNowMs, deferred).commands) {
    for (std::string& word : words) {
      if (const std::int64_t ms = std::strtoll(word.c_str(), nullptr, 10); is_deferred(ms)) {
        word = fmt::format("@{}", ms - kDeferredFromMs);
        EXPECT_TRUE(line.starts_with('H') ? deferred.of_fields : deferred.of_keys) << line;
      }
    }
    lines.push_back(fmt::format("{}", fmt::join(words, " ")));
  }
  return fmt::format("{}", fmt::join(lines, "; "));
}

constexpr const char* kTranslations[][2] = {
    {"set k v pxat 7", "SET k v PXAT @7"},
    {"SET EX EX NX EX 2", "SET EX EX PXAT @7000"},
    {"SET k v KEEPTTL", "SET k v KEEPTTL"},
    {"SET k v IFEQ PX PXAT 7", "SET k v PXAT @7"},
    {"SETEX k 2 v", "SET k v PXAT @7000"},
    {"PSETEX k 2 v", "SET k v PXAT @5002"},
    {"GETEX k EXAT 2", "GETEX k PXAT @2000"},
    {"EXPIRE k 2", "PEXPIREAT k @7000"},
    {"PEXPIREAT k 7 LT", "PEXPIREAT k @7"},
    {"PEXPIREAT k 253402300799000 GT", "PEXPIREAT k 253402300799000"},
    {"PEXPIREAT k 50000000000007", "PEXPIREAT k 60000000000000"},
    {"EXPIRE k 9223372036854775807", "EXPIRE k 9223372036854775807"},
    {"RESTORE k 0 x", "RESTORE k 0 x"},
    {"RESTORE k 2 x REPLACE", "RESTORE k @5002 x REPLACE ABSTTL"},
    {"RESTORE-ASKING k 2 x ABSTTL", "RESTORE k @2 x ABSTTL"},
    {"MSETEX 2 a 1 NX 2 NX PXAT 7", "SET a 1 PXAT @7; SET NX 2 PXAT @7"},
    {"DELEX k", "DEL k"},
    {"HSETEX k FIELDS 1 PX 1 PXAT 7", "HSETEX k PXAT @7 FIELDS 1 PX 1"},
    {"HPEXPIREAT k 7 FIELDS 1 a NX", "HPEXPIREAT k @7 NX FIELDS 1 a"},
    {"HEXPIRE FIELDS FIELDS 1 9 GT 2", "HPEXPIREAT FIELDS @7000 GT FIELDS 1 9"},
    {"XADD s MAXLEN = 5 LIMIT 9 1-1 LIMIT v", "XADD s MAXLEN = 5 1-1 LIMIT v"},
    {"XTRIM s MINID = 5 LIMIT 9 KEEPREF", "XTRIM s MINID = 5"},
    {"XADD s KEEPREF IDMP p i 1-1 f v", "XADD s 1-1 f v"},
    {"XADD s IDMPAUTO p 1-1 f v", "XADD s 1-1 f v"},
    {"XCFGSET s IDMP-MAXSIZE 9", ""},
    {"XDELEX s KEEPREF IDS 2 1 2", "XDEL s 1 2"},
    {"XDELEX s IDS 1 1 ACKED", "XDELEX s IDS 1 1 ACKED"},
    {"XACKDEL s g DELREF IDS 1 1", "XACKDEL s g DELREF IDS 1 1"},
    {"FUNCTION load code", "FUNCTION load REPLACE code"},
    {"FUNCTION RESTORE x APPEND", "FUNCTION RESTORE x REPLACE"},
    {"FUNCTION RESTORE x FLUSH", "FUNCTION RESTORE x FLUSH"},
};

TEST(CommandTranslation, GivesWhatAClientMaySend) {
  for (const auto& [from, to] : kTranslations) {
    EXPECT_EQ(translated(from), to);
  }
}

TEST(CommandTranslation, SurvivesCommandsThatEndEarly) {
  DeferredExpiries deferred;
  for (const auto& row : kTranslations) {
    for (CommandArguments words = words_of(row[0]); !words.empty(); words.pop_back()) {
      for (const CommandArguments& command : translate_command(words, kNowMs, deferred).commands) {
        EXPECT_FALSE(command.empty()) << row[0];
      }
    }
  }
}

TEST(CommandTranslation, HoldsTheExpiriesInAPayload) {
  const auto payload = [](std::int64_t ms) {
    std::string hash = rdb::write_hash({"a", "1", "b", "2"}, {ms, 0});
    rdb::append_footer(hash, rdb::kVersionWithFieldExpiry);
    return CommandArguments{"RESTORE", "k", "0", hash};
  };
  DeferredExpiries deferred;
  EXPECT_EQ(translate_command(payload(7), kNowMs, deferred).commands.at(0),
            payload(kDeferredFromMs + 7));
  EXPECT_TRUE(deferred.of_fields);
}

TEST(CommandTranslation, ReportsInexactTranslations) {
  DeferredExpiries deferred;
  for (const char* line : {"EVAL x 0", "SETEX k 1 v", "XADD s IDMPAUTO p 1-1 f v"}) {
    EXPECT_NE(translate_command(words_of(line), kNowMs, deferred).caveat, "") << line;
  }
  EXPECT_EQ(translate_command(words_of("SET k v PXAT 7"), kNowMs, deferred).caveat, "");
}

}  // namespace
}  // namespace ostraka::migrate
