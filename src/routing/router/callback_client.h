// Submits single commands for components other than gateways, and reports each result to a closure,
// so that the caller needs no Call object.
//
// The commands are independent and unordered. Threads: one reactor. The router must outlive this
// object; the destructor runs no callbacks.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/command/operation.h"
#include "port/executor.h"
#include "routing/router/router.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

namespace ostraka::router {

class CallbackClient {
 public:
  using OnResults = std::move_only_function<void(const base::Result<std::string>&)>;

  CallbackClient(port::Executor& executor, Router& router) : executor_(executor), router_(router) {}
  ~CallbackClient() = default;
  CallbackClient(const CallbackClient&) = delete;
  CallbackClient& operator=(const CallbackClient&) = delete;

  // `on_results` is called once, in a separate reactor turn.
  void ask(codec::CommandBuilder command, base::Instant deadline, OnResults on_results);

 private:
  class ShardRequest;

  port::Executor& executor_;
  Router& router_;
  std::uint64_t asked_ = 0;
  std::map<std::uint64_t, std::shared_ptr<ShardRequest>> questions_;
};

}  // namespace ostraka::router
