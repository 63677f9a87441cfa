// Parsing of the --endpoint list.
#include "cli/client/endpoint_list.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::client {
namespace {

std::string endpoint_error(std::string_view list) {
  const auto parsed = parse_endpoints(list, PortKind::http, "--endpoint");
  return parsed.has_value() ? "" : parsed.error().context;
}

TEST(Endpoints, UrlsOfTheOtherKindAreSkipped) {
  const auto parsed =
      parse_endpoints("a:1, http://b:2,rediss://app:p%2Cw@[::1]:3/", PortKind::redis, "--endpoint");
  ASSERT_TRUE(parsed.has_value());
  ASSERT_EQ(parsed->size(), 2U);
  EXPECT_EQ(parsed->front().address, "a:1");
  EXPECT_EQ(parsed->front().uses_tls, std::nullopt);
  EXPECT_EQ(parsed->back().address, "[::1]:3");
  EXPECT_EQ(parsed->back().uses_tls, true);
  EXPECT_EQ(parsed->back().user, "app");
  EXPECT_EQ(parsed->back().password, "p,w");
}

TEST(Endpoints, ErrorsNameTheValueButNoPassword) {
  for (const char* const list : {"", "a", "a:1,", "a:x", "ftp://a:1", "http://a:1/status"}) {
    EXPECT_TRUE(endpoint_error(list).contains("'" + std::string(list) + "' is not a HOST:PORT"))
        << list;
  }
  EXPECT_TRUE(endpoint_error("redis://a:1").contains("names only Redis ports"));
  for (const char* const list : {"redis://:secret@a:1", "http://:secret,x@a:1", "u:secret@a:1"}) {
    EXPECT_TRUE(endpoint_error(list).starts_with("--endpoint '...@a:1'")) << list;
  }
}

}  // namespace
}  // namespace ostraka::client
