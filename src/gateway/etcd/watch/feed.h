// Follows the end of a keyspace's change log: reads until it has caught up, and then sleeps until
// the shard's leader reports a newer revision. Threads: one reactor.
#pragma once

#include "gateway/etcd/call/keyspace_client.h"
#include "gateway/etcd/watch/reads.h"
#include "model/ids.h"
#include "port/executor.h"
#include "routing/router/router.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

namespace ostraka::gateway::etcd_api::watch {

class Feed final : private router::Waiter {
 public:
  // Gets each batch in order, after revision() has advanced to its end. After a compacted batch,
  // the feed continues at the compacted revision. After an error, it has stopped.
  using OnBatch = std::function<void(ChangeReader::Result)>;

  Feed(port::Executor& executor, router::Router& router, KeyspaceClient& client,
       model::KeyspaceId keyspace, OnBatch on_batch);
  ~Feed() override { stop(); }

  // Starts after `revision`. If that is 0, the first batch is empty and has the current revision.
  void start(std::int64_t revision);
  void stop();
  // Applies to reads that start later. Previous values double the cost of a read.
  void set_prev_kv(bool is_wanted) { wants_prev_kv_ = is_wanted; }

  [[nodiscard]] bool is_running() const { return is_running_; }
  // The end of the last batch; 0 if it is unknown.
  [[nodiscard]] std::int64_t revision() const { return revision_; }

 private:
  void on_wakeup(std::size_t /*key*/) override { read(); }
  void read();
  void on_read(ChangeReader::Result batch);
  void sleep();

  port::Executor& executor_;
  router::Router& router_;
  model::KeyspaceId keyspace_;
  OnBatch on_batch_;
  ChangeReader reader_;
  std::unique_ptr<port::Timer> safety_;
  std::int64_t revision_ = 0;
  bool is_running_ = false;
  bool wants_prev_kv_ = false;
};

}  // namespace ostraka::gateway::etcd_api::watch
