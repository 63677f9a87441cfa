// Disables an object's pending callbacks when the object is destroyed. Declare the guard as the
// last member. An object that also has tasks uses TaskGroup::guard() instead.
//
// Threads: one at a time.
#pragma once

#include <memory>
#include <utility>

namespace ostraka::port {

class CallbackGuard {
 public:
  CallbackGuard() = default;
  CallbackGuard(const CallbackGuard&) = delete;
  CallbackGuard& operator=(const CallbackGuard&) = delete;

  template <typename Callback>
  [[nodiscard]] auto wrap(Callback callback) {
    if (alive_ == nullptr) {
      alive_ = std::make_shared<bool>();
    }
    return [token = std::weak_ptr(alive_),
            call = std::move(callback)]<typename... Args>(Args&&... args) mutable {
      if (!token.expired()) {
        call(std::forward<Args>(args)...);
      }
    };
  }
  // Disables the callbacks that were wrapped so far.
  void cancel() { alive_.reset(); }

 private:
  std::shared_ptr<bool> alive_;
};

}  // namespace ostraka::port
