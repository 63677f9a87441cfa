#include "cli/client/redis_server.h"

#include <gtest/gtest.h>

namespace ostraka::client {
namespace {

TEST(RedisErrors, TheFirstWordDecidesARetry) {
  for (const std::string prefix : {"BUSY", "NOLEADER", "NOQUORUM", "UNKNOWN", "LOADING", "TRYAGAIN",
                                   "CLUSTERDOWN", "DISKFULL", "STOREDOWN", "TOOSTALE"}) {
    EXPECT_TRUE(is_retryable(prefix + " reason")) << prefix;
  }
  for (const char* error : {"", "ERR TRYAGAIN", "BUSYKEY exists", "OOM full", "READONLY no"}) {
    EXPECT_FALSE(is_retryable(error)) << error;
  }
}

}  // namespace
}  // namespace ostraka::client
