// The cluster's users, as a front end sees them.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"

#include <cstddef>
#include <functional>
#include <string>

namespace ostraka::gateway::auth {

class UserStore {
 public:
  // Receives the number of users that were deleted.
  using OnChanged = std::move_only_function<void(base::Result<std::size_t>)>;

  UserStore() = default;
  UserStore(const UserStore&) = delete;
  UserStore& operator=(const UserStore&) = delete;
  virtual ~UserStore() = default;

  // The node has just started, and its Users may be older than the cluster's. A request that needs
  // permissions must wait or be refused. Not virtual, because every command asks.
  [[nodiscard]] bool is_loading() const { return is_loading_; }
  // Calls back when the loading has ended, or earlier if it takes too long or too many callers
  // wait. Does not call back after the node has stopped.
  virtual void when_loaded(std::move_only_function<void()> then) = 0;
  // Applies lines of user_changes.h atomically. Calls back within a bounded time, possibly at once.
  // After a success this node's Users include the change, unless the node has just lost its leader.
  virtual void change(std::string changes, OnChanged on_changed) = 0;

 protected:
  void set_loading(bool is_loading) { is_loading_ = is_loading; }

 private:
  bool is_loading_ = false;
};

}  // namespace ostraka::gateway::auth
