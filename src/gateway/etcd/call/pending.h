// The handle of an asynchronous operation. Destroying the handle cancels the operation's callback,
// so an owner that keeps it as a member can capture `this`. The callback may destroy the handle.
#pragma once

#include <memory>

namespace ostraka::gateway::etcd_api {

class PendingOperation {
 public:
  PendingOperation() = default;
  PendingOperation(const PendingOperation&) = delete;
  PendingOperation& operator=(const PendingOperation&) = delete;
  virtual ~PendingOperation() = default;
};

using Pending = std::unique_ptr<PendingOperation>;

}  // namespace ostraka::gateway::etcd_api
