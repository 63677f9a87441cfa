#include "platform/object_store/files/writer_lock.h"

#include <fmt/format.h>

#include <charconv>
#include <optional>
#include <set>
#include <string_view>

namespace ostraka::object_store {
namespace {

constexpr std::string_view kLockPrefix = "LOCK.";
constexpr std::string_view kReleased = "released\n";
constexpr std::size_t kLockBytesMax = 1024;
constexpr base::Duration kLockPoll = base::Duration::seconds(1);

std::string lock_key(std::uint64_t generation) {
  return fmt::format("{}{}", kLockPrefix, generation);
}

// Always has 0.
base::Result<std::set<std::uint64_t>> lock_generations(port::ObjectStore& store) {
  OSTRAKA_ASSIGN(const auto objects, port::list_objects(store, std::string(kLockPrefix)));
  std::set<std::uint64_t> generations{0};
  for (const auto& [key, bytes] : objects) {
    std::uint64_t generation = 0;
    static_cast<void>(  // the name is compared below
        std::from_chars(key.data() + kLockPrefix.size(), key.data() + key.size(), generation));
    if (key == lock_key(generation)) {
      generations.insert(generation);
    }
  }
  return generations;
}

std::unexpected<base::Error> locked_by_another(const port::ObjectStore& store) {
  return base::fail(base::ErrorCode::busy, store.url() + " is locked by another writer");
}

}  // namespace

base::Status WriterLock::acquire(const std::function<void(base::Duration)>& wait) {
  OSTRAKA_ASSIGN(const auto before, lock_generations(store_));
  const std::uint64_t last = *before.rbegin();
  OSTRAKA_TRY(last == 0 ? base::Status() : await_holder(last, wait));
  OSTRAKA_TRY(take(last + 1));
  // After a long pause, this generation may have been used and removed before it was created here.
  OSTRAKA_ASSIGN(const auto after, lock_generations(store_));
  if (*after.rbegin() != last + 1) {
    return locked_by_another(store_);
  }
  generation_ = last + 1;
  for (const std::uint64_t old : after) {
    if (old != 0 && old != generation_) {
      static_cast<void>(store_.remove(lock_key(old)));  // harmless, and the next writer tries again
    }
  }
  return {};
}

base::Status WriterLock::await_holder(std::uint64_t generation,
                                      const std::function<void(base::Duration)>& wait) const {
  std::optional<std::string> first;
  for (base::Duration silence;; silence = silence + kLockPoll) {
    const base::Result<std::string> now = store_.get(lock_key(generation), 0, kLockBytesMax);
    if (!now.has_value()) {
      // Only a successor removes a lock.
      return now.error().code == base::ErrorCode::not_found ? locked_by_another(store_)
                                                            : std::unexpected(now.error());
    }
    if (*now == kReleased) {
      return {};
    }
    if (first.value_or(*now) != *now) {
      return locked_by_another(store_);
    }
    if (silence >= kLockSilence) {
      return {};
    }
    first = *now;
    wait(kLockPoll);
  }
}

base::Status WriterLock::take(std::uint64_t generation) {
  const auto create = [&](std::string_view text) {
    return store_.put(lock_key(generation), text, port::PutMode::create_new);
  };
  if (base::Status created = create(holder_ + " 0\n"); !created.has_value()) {
    return created.error().code == base::ErrorCode::already_exists ? locked_by_another(store_)
                                                                   : std::move(created);
  }
  // Some services ignore the condition. Two writers could then destroy each other's work.
  const base::Status again = create(kReleased);
  if (again.has_value()) {
    return base::fail(base::ErrorCode::unsupported,
                      store_.url() +
                          " ignores conditional writes (If-None-Match), which protect a backup "
                          "from a second writer: upgrade the service, or use another one");
  }
  return again.error().code == base::ErrorCode::already_exists ? base::Status() : again;
}

base::Status WriterLock::renew() {
  return store_.put(lock_key(generation_), fmt::format("{} {}\n", holder_, ++renewals_),
                    port::PutMode::replace);
}

base::Status WriterLock::check() const {
  OSTRAKA_ASSIGN(const auto generations, lock_generations(store_));
  if (generation_ == 0 || *generations.rbegin() != generation_) {
    return base::fail(base::ErrorCode::lock_not_held,
                      "another writer has taken over the lock of " + store_.url());
  }
  return {};
}

void WriterLock::release() {
  if (generation_ != 0) {
    static_cast<void>(  // see the declaration
        store_.put(lock_key(std::exchange(generation_, 0)), kReleased, port::PutMode::replace));
  }
}

}  // namespace ostraka::object_store
