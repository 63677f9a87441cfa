#include "cli/scan/json_lines.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::cli {
namespace {

using client::Reply;
using ::testing::HasSubstr;

Reply text_reply(std::string text) {
  return {.kind = Reply::Kind::text, .text = std::move(text), .integer = 0, .items = {}};
}
Reply integer_reply(std::int64_t number) {
  return {.kind = Reply::Kind::integer, .text = {}, .integer = number, .items = {}};
}
Reply array_reply(std::vector<Reply> items) {
  return {.kind = Reply::Kind::array, .text = {}, .integer = 0, .items = std::move(items)};
}

std::string json_line_of(const std::string& type, const Reply& value) {
  std::string line;
  const Reply entry = array_reply({text_reply("k"), text_reply(type), Reply(), integer_reply(0),
                                   integer_reply(0), value, array_reply({})});
  return append_json_line(entry, line).has_value() ? line : "malformed";
}

TEST(JsonLines, EscapesTextAndKeepsValidUtf8) {
  EXPECT_EQ(json_line_of("string", text_reply("a\"\\\n\xc3\xa9\xe2\x82\xac\xf4\x8f\xbf\xbf")),
            R"({"key":"k","type":"string","expires_at_ms":null,"value":"a\"\\\u000a)"
            "\xc3\xa9\xe2\x82\xac\xf4\x8f\xbf\xbf\"}\n");
}

TEST(JsonLines, UsesBase64ForWhatAStrictParserRejects) {
  for (const char* bytes : {"\x80", "\xc3", "\xc3(", "\xc0\x80", "\xe0\x9f\xbf", "\xed\xa0\x80",
                            "\xf0\x8f\xbf\xbf", "\xf4\x90\x80\x80", "\xff"}) {
    EXPECT_THAT(json_line_of("string", text_reply(bytes)),
                HasSubstr(R"("value_encoding":"base64")"));
  }
}

TEST(JsonLines, EncodesAllNamesOfAValueAlikeButNoScore) {
  EXPECT_THAT(json_line_of("zset", array_reply({text_reply("a"), text_reply("1.5"),
                                                text_reply("\xff"), text_reply("-inf")})),
              HasSubstr(R"("value":{"YQ==":1.5,"/w==":"-inf"})"));
}

TEST(JsonLines, RejectsAnEntryOfAnotherShape) {
  EXPECT_EQ(json_line_of("stream", array_reply({text_reply("1-1")})), "malformed");
  std::string line;
  EXPECT_FALSE(append_json_line(text_reply("k"), line).has_value());
}

}  // namespace
}  // namespace ostraka::cli
