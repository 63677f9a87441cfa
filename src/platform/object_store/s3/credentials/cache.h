// Keeps the credentials of one store, and renews them before they expire or after the service has
// rejected them. There is no thread: the request that finds a renewal due performs it.
//
// Only the service decides that credentials have expired. While the source fails, the last
// credentials stay in use, so neither its outage nor a wrong clock stops requests early.
//
// Errors: those of the source. Threads: any number at once; the calls may block.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "platform/object_store/s3/credentials/sources.h"

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <utility>

namespace ostraka::object_store {

using Clock = std::function<base::WallTime()>;

class CredentialCache {
 public:
  using Fetch = std::function<base::Result<S3Credentials>()>;
  CredentialCache(Fetch fetch, Clock now) : fetch_(std::move(fetch)), now_(std::move(now)) {}

  // Does not wait for another thread's renewal if there are credentials.
  [[nodiscard]] base::Result<S3Credentials> get();
  // Returns the same keys if the source has no others.
  [[nodiscard]] base::Result<S3Credentials> replace(const S3Credentials& rejected);

 private:
  // Waits for a renewal in progress. Then renews, unless `current_` suits or has just been fetched.
  base::Result<S3Credentials> await(std::unique_lock<std::mutex>& lock,
                                    const S3Credentials& rejected);
  void renew(std::unique_lock<std::mutex>& lock);

  const Fetch fetch_;
  const Clock now_;
  std::mutex mutex_;
  std::condition_variable renewed_;
  bool is_renewing_ = false;
  std::optional<S3Credentials> current_;
  std::optional<base::Error> error_;  // of the last renewal
  std::optional<std::int64_t> fetched_at_ms_;
  std::int64_t renew_at_ms_ = 0;
};

}  // namespace ostraka::object_store
