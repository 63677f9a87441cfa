// Hashes passwords off the reactor, one at a time and in order.
//
// A hash takes about 0.1 s and any client can ask for it, so the queue is bounded, and a request
// leaves it when its call is cancelled. Threads: one reactor. The secrets outlive the executor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "gateway/etcd/call/pending.h"
#include "port/executor.h"
#include "port/secrets.h"
#include "port/task/task.h"
#include "port/task/task_group.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>

namespace ostraka::gateway::etcd_api {

inline constexpr std::size_t kPasswordBytesMax = 1024;
inline constexpr std::size_t kWaitingHashesMax = 256;

class PasswordHasher {
 public:
  using OnHash = std::move_only_function<void(const base::Result<std::string>&)>;

  PasswordHasher(port::Executor& executor, const port::Secrets& secrets)
      : secrets_(secrets), worker_(executor) {}

  // Null if the queue is full. Otherwise calls `on_hash` later, unless the handle is destroyed
  // first. Handles may outlive the hasher. Requires a password of at most kPasswordBytesMax.
  [[nodiscard]] Pending hash(base::ByteView password, base::ByteView salt, std::uint8_t cost,
                             OnHash on_hash);

 private:
  struct Request;
  class Handle;

  port::Task<> hash_waiting();

  const port::Secrets& secrets_;
  std::deque<std::shared_ptr<Request>> waiting_;
  port::TaskGroup worker_;  // at most one task
};

}  // namespace ostraka::gateway::etcd_api
