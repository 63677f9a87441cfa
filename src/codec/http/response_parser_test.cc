#include "codec/http/response_parser.h"

#include <gtest/gtest.h>

namespace ostraka::codec {
namespace {

std::string parsed_response(base::ByteView in) {
  HttpResponseParser parser;
  const base::Result<std::optional<HttpReply>> reply = parser.next(in);
  if (!reply.has_value()) {
    return std::string(base::name_of(reply.error().code));
  }
  return reply->has_value() ? std::to_string((*reply)->status) + " " + (*reply)->body : "more";
}

TEST(HttpResponseTest, AcceptsOnlyBoundedResponsesWithAKnownEnd) {
  const std::string ok = "HTTP/1.1 200 OK\r\n";
  EXPECT_EQ(parsed_response(ok + "content-length: 2\r\n\r\n{}"), "200 {}");
  EXPECT_EQ(parsed_response("HTTP/1.0 404\r\nContent-Length: 0\r\n\r\n"), "404 ");
  EXPECT_EQ(parsed_response(ok + "Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\nT: 1\r\n\r\n"),
            "200 a");
  EXPECT_EQ(parsed_response(ok + "Content-Length: 3\r\n\r\n{}"), "more");
  EXPECT_EQ(parsed_response(ok + "\r\n{}"), "malformed");
  EXPECT_EQ(parsed_response("HTTP/1.1 20x OK\r\nContent-Length: 0\r\n\r\n"), "malformed");
  EXPECT_EQ(parsed_response("-ERR"), "malformed");
  EXPECT_EQ(parsed_response(ok + "Content-Length: 9999999\r\n\r\n"), "too_large");
  EXPECT_EQ(parsed_response(ok + std::string(HttpLimits().head_bytes_max, 'x')), "too_large");
}

TEST(HttpResponseTest, FinishReturnsWhatHasArrived) {
  const auto finished = [](base::ByteView in) {
    HttpResponseParser parser({.allows_body_until_close = true});
    EXPECT_FALSE(parser.next(in).value().has_value());
    return parser.finish();
  };
  EXPECT_EQ(finished("HTTP/1.0 502 Bad Gateway\r\n\r\nab"), (HttpReply{502, "ab"}));
  EXPECT_EQ(finished("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nab"), (HttpReply{200, "ab"}));
  EXPECT_EQ(finished("HTTP/1.1 200 OK\r\nContent-"), std::nullopt);
}

TEST(HttpResponseTest, DrainingKeepsAnEndlessBodyWithinTheLimit) {
  HttpResponseParser parser({.limits = {.body_bytes_max = 3}});
  const auto drained = [&parser](base::ByteView in) {
    EXPECT_FALSE(parser.next(in).value().has_value());
    return parser.drain();
  };
  EXPECT_EQ(drained("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nab"), "ab");
  EXPECT_EQ(drained("c\r\n"), "c");
  EXPECT_EQ(drained("3\r\ndef\r\n"), "def");
}

TEST(HttpResponseTest, BoundsABodyWithoutALength) {
  HttpResponseParser parser({.limits = {.body_bytes_max = 2}, .allows_body_until_close = true});
  base::ByteView in = "HTTP/1.0 200 OK\r\n\r\nab";
  ASSERT_TRUE(parser.next(in).has_value());
  in = "c";
  const auto reply = parser.next(in);
  ASSERT_FALSE(reply.has_value());
  EXPECT_EQ(reply.error().code, base::ErrorCode::too_large);
}

}  // namespace
}  // namespace ostraka::codec
