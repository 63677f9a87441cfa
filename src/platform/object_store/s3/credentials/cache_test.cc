#include "platform/object_store/s3/credentials/cache.h"

#include <gtest/gtest.h>

#include <functional>
#include <future>
#include <string>
#include <thread>

namespace ostraka::object_store {
namespace {

constexpr std::int64_t kCacheMinuteMs = 60'000;

// The source numbers its credentials, which last for an hour.
class CredentialCacheTest : public ::testing::Test {
 protected:
  base::Result<S3Credentials> fetch() {
    ++fetches_;
    during_fetch_();
    if (is_down_) {
      return base::fail(base::ErrorCode::connection_closed, "down");
    }
    return S3Credentials{.access_key = std::to_string(fetches_),
                         .expires = base::WallTime::from_milliseconds(now_ms_ + lifetime_ms_)};
  }
  std::string key_at(std::int64_t ms) {
    now_ms_ = ms;
    return cache_.get().value().access_key;
  }

  std::int64_t now_ms_ = 0;
  std::int64_t lifetime_ms_ = 60 * kCacheMinuteMs;
  int fetches_ = 0;
  bool is_down_ = false;
  std::function<void()> during_fetch_ = [] {};
  CredentialCache cache_{[this] { return fetch(); },
                         [this] { return base::WallTime::from_milliseconds(now_ms_); }};
};

TEST_F(CredentialCacheTest, RenewsTenMinutesBeforeTheEndOrAtHalfOfAShortLife) {
  EXPECT_EQ(key_at(0), "1");
  EXPECT_EQ(key_at((50 * kCacheMinuteMs) - 1), "1");
  lifetime_ms_ = 2 * kCacheMinuteMs;
  EXPECT_EQ(key_at(50 * kCacheMinuteMs), "2");
  EXPECT_EQ(key_at((51 * kCacheMinuteMs) - 1), "2");
  EXPECT_EQ(key_at(51 * kCacheMinuteMs), "3");
}

TEST_F(CredentialCacheTest, TheOldCredentialsServeThroughAnOutageOfTheSource) {
  const S3Credentials first = cache_.get().value();
  is_down_ = true;
  for (std::int64_t ms = 50 * kCacheMinuteMs; ms < 70 * kCacheMinuteMs; ms += 100) {
    ASSERT_EQ(key_at(ms), "1");
  }
  EXPECT_EQ(fetches_, 1 + (20 * 4));
  EXPECT_EQ(cache_.replace(first).error().context, "down");
  is_down_ = false;
  now_ms_ += 1000;
  EXPECT_FALSE(cache_.replace(first).value().has_same_keys(first));
}

TEST_F(CredentialCacheTest, RejectionsRenewAtMostOnceASecondAlsoAfterTheClockWasSetBack) {
  now_ms_ = 100 * kCacheMinuteMs;
  const S3Credentials first = cache_.get().value();
  EXPECT_EQ(cache_.replace(first)->access_key, "1");
  now_ms_ = 0;
  EXPECT_EQ(cache_.replace(first)->access_key, "2");
  now_ms_ += 5000;
  EXPECT_EQ(cache_.replace(first)->access_key, "2") << "another request has replaced them";
}

TEST_F(CredentialCacheTest, CredentialsThatLookExpiredAreUsedWithoutFloodingTheSource) {
  lifetime_ms_ = -kCacheMinuteMs;
  EXPECT_EQ(key_at(0), "1");
  EXPECT_EQ(key_at(10'000), "1");
}

TEST_F(CredentialCacheTest, OnlyRejectedRequestsWaitForARenewal) {
  const S3Credentials first = cache_.get().value();
  std::future<std::string> rejected;
  during_fetch_ = [&] {
    rejected = std::async(std::launch::async, [&] { return cache_.replace(first)->access_key; });
    std::thread([this] { EXPECT_EQ(cache_.get()->access_key, "1"); }).join();
  };
  EXPECT_EQ(key_at(55 * kCacheMinuteMs), "2");
  EXPECT_EQ(rejected.get(), "2");
  EXPECT_EQ(fetches_, 2);
}

}  // namespace
}  // namespace ostraka::object_store
