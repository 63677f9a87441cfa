#include "codec/http/request_writer.h"

#include <gtest/gtest.h>

namespace ostraka::codec {
namespace {

TEST(HttpRequestWriter, WritesOnlyTheHeadersThatApply) {
  EXPECT_EQ(write_http_request({.method = "GET", .path = "/a", .host = "h:1", .keep_alive = false}),
            "GET /a HTTP/1.1\r\nHost: h:1\r\nConnection: close\r\n\r\n");
  EXPECT_EQ(
      write_http_request(
          {.method = "POST", .path = "/a", .host = "h:1", .authorization = "t", .body = "{}"}),
      "POST /a HTTP/1.1\r\nHost: h:1\r\nAuthorization: t\r\n"
      "Content-Type: application/json\r\nContent-Length: 2\r\n\r\n{}");
}

}  // namespace
}  // namespace ostraka::codec
