// Sends the node's own commands through the router to the shards that own their keys. Commands run
// concurrently, and each reply is delivered in its own reactor turn.
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "port/executor.h"
#include "routing/router/router.h"

#include <functional>
#include <list>
#include <memory>
#include <string>

namespace ostraka::cluster {

class RouterCalls {
 public:
  using OnAnswer = std::move_only_function<void(const base::Result<std::string>&)>;

  RouterCalls(port::Executor& executor, router::Router& router);
  // Pending callbacks are never called.
  ~RouterCalls();
  RouterCalls(const RouterCalls&) = delete;
  RouterCalls& operator=(const RouterCalls&) = delete;

  void read(std::string command, OnAnswer on_answer);
  void write(std::string command, OnAnswer on_answer);

 private:
  struct Asked;
  void ask(std::string command, bool read_only, OnAnswer on_answer);

  port::Executor& executor_;
  router::Router& router_;
  std::list<Asked> asked_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::cluster
