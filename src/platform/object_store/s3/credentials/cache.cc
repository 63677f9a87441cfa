#include "platform/object_store/s3/credentials/cache.h"

#include <algorithm>
#include <cstdlib>
#include <limits>

namespace ostraka::object_store {
namespace {

constexpr std::int64_t kRenewAheadMs = 600'000;
// Every denied request asks for new credentials, which must not flood their source.
constexpr std::int64_t kFetchIntervalMs = 1000;
// Each failed renewal delays a request that the old credentials could still sign.
constexpr std::int64_t kFailedRenewalPauseMs = 15'000;

// A source may return the same credentials until shortly before their end, so the interval halves.
std::int64_t renewal_time_ms(const base::Result<S3Credentials>& fetched, std::int64_t now_ms) {
  if (fetched.has_value() && !fetched->expires.has_value()) {
    return std::numeric_limits<std::int64_t>::max();
  }
  const std::int64_t left = fetched.has_value() ? fetched->expires->as_milliseconds() - now_ms : 0;
  return now_ms + (left <= 0 ? kFailedRenewalPauseMs
                             : std::max({left - kRenewAheadMs, left / 2, kFetchIntervalMs}));
}

}  // namespace

base::Result<S3Credentials> CredentialCache::get() {
  std::unique_lock lock(mutex_);
  if (!current_.has_value()) {
    return await(lock, {});
  }
  if (!is_renewing_ && now_().as_milliseconds() >= renew_at_ms_) {
    renew(lock);
  }
  return *current_;
}

base::Result<S3Credentials> CredentialCache::replace(const S3Credentials& rejected) {
  std::unique_lock lock(mutex_);
  return await(lock, rejected);
}

base::Result<S3Credentials> CredentialCache::await(std::unique_lock<std::mutex>& lock,
                                                   const S3Credentials& rejected) {
  const auto suits = [&] { return current_.has_value() && !current_->has_same_keys(rejected); };
  renewed_.wait(lock, [&] { return suits() || !is_renewing_; });
  // The clock may have been set back.
  const bool is_recent = fetched_at_ms_.has_value() &&
                         std::abs(now_().as_milliseconds() - *fetched_at_ms_) < kFetchIntervalMs;
  if (!suits() && !is_recent) {
    renew(lock);
  }
  if (!suits() && error_.has_value()) {
    return std::unexpected(*error_);
  }
  return current_.value_or(S3Credentials());
}

void CredentialCache::renew(std::unique_lock<std::mutex>& lock) {
  is_renewing_ = true;
  lock.unlock();
  base::Result<S3Credentials> fetched = fetch_();
  lock.lock();
  is_renewing_ = false;
  fetched_at_ms_ = now_().as_milliseconds();
  renew_at_ms_ = renewal_time_ms(fetched, *fetched_at_ms_);
  if (fetched.has_value()) {
    current_ = *std::move(fetched);
    error_.reset();
  } else {
    error_ = std::move(fetched).error();
  }
  renewed_.notify_all();
}

}  // namespace ostraka::object_store
