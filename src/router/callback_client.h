// Commands of one who is no gateway, and wants a closure called instead of keeping a Call.
//
// None waits for another one, and they keep no order. Threads: one reactor. Ownership: the router
// outlives it; destruction calls nobody.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/command/operation.h"
#include "port/executor.h"
#include "router/router.h"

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

  // `on_results` is called once, in a turn of its own.
  void ask(codec::CommandBuilder command, base::Instant deadline, OnResults on_results);

 private:
  class ShardRequest;

  port::Executor& executor_;
  Router& router_;
  std::uint64_t asked_ = 0;
  std::map<std::uint64_t, std::shared_ptr<ShardRequest>> questions_;
};

}  // namespace ostraka::router
