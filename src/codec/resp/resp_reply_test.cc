#include "codec/resp/resp_reply.h"

#include <gtest/gtest.h>

namespace ostraka::codec {
namespace {

RespParse parse_first_token(base::ByteView in, RespReplyLimits limits = {}) {
  RespToken token;
  return take_resp_token(in, token, limits);
}

TEST(RespReply, ATokenIsCompleteWithItsLastByte) {
  struct Case {
    base::ByteView bytes;
    RespToken token;
    bool is_null = false;
  };
  for (const Case& each : {
           Case{"+OK\r\n", {RespType::status, "OK"}},
           Case{"-ERR no\r\n", {RespType::error, "ERR no"}},
           Case{":-1\r\n", {RespType::integer, "-1", -1}},
           Case{"$0\r\n\r\n", {RespType::bulk, "", 0}},
           Case{"$3\r\na\r\n\r\n", {RespType::bulk, "a\r\n", 3}},
           Case{"=5\r\ntxt:a\r\n", {RespType::verbatim, "txt:a", 5}},
           Case{"%2\r\n", {RespType::map, "2", 2}},
           Case{"$-1\r\n", {RespType::bulk, "-1", -1}, true},
           Case{"*-1\r\n", {RespType::array, "-1", -1}, true},
           Case{"_\r\n", {RespType::null}, true},
       }) {
    SCOPED_TRACE(each.bytes);
    for (std::size_t size = 0; size < each.bytes.size(); ++size) {
      EXPECT_EQ(parse_first_token(each.bytes.substr(0, size)), RespParse::incomplete);
    }
    base::ByteView in = each.bytes;
    RespToken token;
    ASSERT_EQ(take_resp_token(in, token), RespParse::complete);
    EXPECT_EQ(in, "");
    EXPECT_EQ(token.type, each.token.type);
    EXPECT_EQ(token.text, each.token.text);
    EXPECT_EQ(token.number, each.token.number);
    EXPECT_EQ(token.is_null(), each.is_null);
  }
}

TEST(RespReply, RejectsMalformedInput) {
  for (const char* bytes : {"\r\n", "HTTP/1.1 400\r\n", ":\r\n", ":1x\r\n", "$-2\r\n", "%-1\r\n",
                            "$1\r\nabc", "=1\r\na\r\n", "*9223372036854775808\r\n"}) {
    EXPECT_EQ(parse_first_token(bytes), RespParse::malformed) << bytes;
  }
}

TEST(RespReply, AppliesLimitsBeforeTheContentArrives) {
  const RespReplyLimits limits{.line_bytes_max = 5, .length_max = 3};
  EXPECT_EQ(parse_first_token(":99\r\n", limits), RespParse::complete);
  EXPECT_EQ(parse_first_token("+long", limits), RespParse::malformed);
  EXPECT_EQ(parse_first_token("$3\r\n", limits), RespParse::incomplete);
  EXPECT_EQ(parse_first_token("$4\r\n", limits), RespParse::too_large);
  EXPECT_EQ(parse_first_token("*4\r\n", limits), RespParse::too_large);
}

TEST(RespReply, AHeaderLeavesTheContent) {
  base::ByteView in = "$9\r\nabc";
  RespToken token;
  ASSERT_EQ(take_resp_header(in, token), RespParse::complete);
  EXPECT_EQ(token.number, 9);
  EXPECT_EQ(in, "abc");
}

}  // namespace
}  // namespace ostraka::codec
