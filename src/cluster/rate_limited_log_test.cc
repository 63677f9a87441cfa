// Tests the rate limiting of repeated log lines.
#include "cluster/rate_limited_log.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace ostraka::cluster {
namespace {

TEST(LogRateLimiter, ALineOfALoopComesOnceAndThenRarely) {
  LogRateLimiter guard;
  std::vector<std::string> written;
  base::Instant now;
  for (int i = 0; i < 20 * 3600; ++i) {  // twenty a second for an hour
    now = now + base::Duration::milliseconds(50);
    if (auto line = guard.admit(now, "again")) {
      written.push_back(std::move(*line));
    }
  }
  ASSERT_GE(written.size(), 3U);
  EXPECT_LE(written.size(), 12U);
  EXPECT_EQ(written[0], "again");
  EXPECT_EQ(written[1], "again (and 199 earlier occurrences)");
  EXPECT_EQ(guard.admit(now, "something else"), "something else");
}

TEST(LogRateLimiter, AfterAPauseALineIsNewAgain) {
  LogRateLimiter guard;
  EXPECT_EQ(guard.admit(base::Instant(), "x"), "x");
  EXPECT_EQ(guard.admit(base::Instant() + base::Duration::seconds(60), "x"), "x");
}

}  // namespace
}  // namespace ostraka::cluster
