// Checks again whether a stream's user may read the ranges of its watches, after users or roles
// have changed.
//
// One read checks many ranges; if it is denied, they are checked one by one. Destruction cancels
// the check. Threads: one reactor.
#pragma once

#include "codec/etcd/command.h"
#include "codec/etcd/error.h"
#include "gateway/etcd/watch/reads.h"
#include "gateway/etcd/watch/watcher.h"

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <vector>

namespace ostraka::gateway::etcd_api::watch {

class PermissionCheck {
 public:
  struct Item {
    std::int64_t watch_id = 0;
    KeyRange range = {};
    etcd::Error denial = etcd::Error::none;
  };
  // The items with their denials, or the status with which to end the stream.
  using Result = std::expected<std::vector<Item>, grpc::Status>;
  using OnResult = std::move_only_function<void(const Result&)>;

  PermissionCheck(port::Executor& executor, KeyspaceClient& client) : read_(executor, client) {}

  // Replaces a running check. Requires at least one item. Never calls back from within.
  void start(etcd::Caller caller, std::vector<Item> items, OnResult on_result);
  void cancel();

 private:
  void send();
  void on_outcome(const Outcome& outcome, std::size_t end);
  void finish(const Result& result);

  RetryingRead read_;
  etcd::Caller caller_;
  std::vector<Item> items_;
  std::size_t next_ = 0;          // the first unchecked item
  std::size_t singly_until_ = 0;  // the items before it are checked one by one
  OnResult on_result_;
};

}  // namespace ostraka::gateway::etcd_api::watch
