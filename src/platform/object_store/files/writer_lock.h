// Lets one process at a time write to an object store, without comparing clocks.
//
// The lock is the object LOCK.<generation> with the highest generation, and is taken by creating
// the next generation. Its holder keeps changing it. A contender that sees no change for
// kLockSilence concludes that the holder has died. Format: docs/formats/backup.md.
//
// A holder that was only paused learns of its successor at its next check(). A request that it
// sends between that check and its pause still arrives, so callers must make one late write
// harmless (docs/design/0053).
//
// Threads: renew() may run concurrently with check().
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "port/object_store.h"

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

namespace ostraka::object_store {

inline constexpr base::Duration kLockRenewal = base::Duration::seconds(2);
inline constexpr base::Duration kLockSilence = base::Duration::seconds(20);

class WriterLock {
 public:
  // `holder` must differ from that of every other contender.
  WriterLock(port::ObjectStore& store, std::string holder)
      : store_(store), holder_(std::move(holder)) {}

  // `wait` must block for the given time. Errors: busy; unsupported, if the store ignores
  // PutMode::create_new.
  [[nodiscard]] base::Status acquire(const std::function<void(base::Duration)>& wait);
  // Call every kLockRenewal.
  [[nodiscard]] base::Status renew();
  // Errors: lock_not_held.
  [[nodiscard]] base::Status check() const;
  // Lets the next writer start at once. After a failure, that writer waits for kLockSilence.
  void release();

 private:
  [[nodiscard]] base::Status await_holder(std::uint64_t generation,
                                          const std::function<void(base::Duration)>& wait) const;
  [[nodiscard]] base::Status take(std::uint64_t generation);

  port::ObjectStore& store_;
  const std::string holder_;
  std::uint64_t generation_ = 0;  // 0: not held
  std::uint64_t renewals_ = 0;
};

}  // namespace ostraka::object_store
