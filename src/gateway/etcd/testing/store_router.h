// A router for unit tests that executes etcd commands on a real store in memory.
//
// Like a shard's leader, it ticks the store every 250 ms, and wakes the waiters for a revision.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/etcd/command.h"
#include "port/executor.h"
#include "routing/router/router.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::gateway::etcd_api::testing {

// What happens to a command instead of the normal answer.
struct Fault {
  std::optional<base::ErrorCode> error = {};
  bool is_executed = false;  // the command takes effect before it fails with `error`
  bool is_held = false;      // it waits for release(), as do the later calls of its session
  etcd::Error refusal = etcd::Error::none;  // the reply, as from a replica in another state
  std::optional<std::string> body = {};     // likewise, but a successful reply
};

class StoreRouter final : public router::Router {
 public:
  struct Seen {
    etcd::CommandKind kind;
    router::ConsistencyKind consistency;
    std::string user;
    std::string request;
  };

  explicit StoreRouter(port::Executor& executor);
  ~StoreRouter() override;

  // Consulted for each command as it is submitted. Unset: no faults.
  std::function<Fault(const etcd::Command&)> fault;
  // Executes the held commands in order.
  void release();
  // Makes each step of a read end after about this many rows.
  void limit_steps(std::uint64_t rows);
  // Bypasses the services, like a write through another node. Returns an encoded etcd::Reply.
  std::string execute(const etcd::Command& command);

  std::vector<Seen> seen;  // the submitted commands
  std::size_t sessions_opened = 0;

  [[nodiscard]] std::unique_ptr<router::Session> open_session() override;
  void wait(router::Waiter& waiter) override;
  void leave(router::Waiter& waiter) override;
  [[nodiscard]] base::WallTime log_time_now() override;
  [[nodiscard]] bool refuse_write() override { return false; }
  [[nodiscard]] bool ready() const override { return true; }

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace ostraka::gateway::etcd_api::testing
