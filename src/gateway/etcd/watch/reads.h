// The hub's linearizable reads. They retry while the keyspace is unavailable, because a watch
// outlasts elections and partitions.
//
// Destruction cancels a read. A callback may destroy its reader or start the next read, and is
// never called from within start(). Threads: one reactor.
#pragma once

#include "codec/etcd/command.h"
#include "codec/etcd/internal_messages.h"
#include "gateway/etcd/call/keyspace_client.h"
#include "gateway/etcd/call/pending.h"
#include "gateway/etcd/watch/watcher.h"
#include "port/executor.h"

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::gateway::etcd_api::watch {

// One command at a time.
class RetryingRead {
 public:
  RetryingRead(port::Executor& executor, KeyspaceClient& client);

  // The outcome is a success, a refusal by the store, or a permanent failure.
  void start(etcd::CommandKind kind, etcd::Caller caller, std::string request,
             KeyspaceClient::OnOutcome on_outcome);
  void cancel();
  [[nodiscard]] bool is_running() const { return on_outcome_ != nullptr; }

 private:
  void send();
  void on_attempt(const Outcome& outcome);

  port::Executor& executor_;
  KeyspaceClient& client_;
  etcd::CommandKind kind_ = etcd::CommandKind::status;
  etcd::Caller caller_;
  std::string request_;
  KeyspaceClient::OnOutcome on_outcome_;
  base::Duration backoff_;
  Pending attempt_;
  std::unique_ptr<port::Timer> retry_;
};

// The StoreStatus in an outcome, or the status with which to end a stream.
[[nodiscard]] std::expected<etcd::StoreStatus, grpc::Status> store_status_in(
    const Outcome& outcome);

// Whole revisions of the change log.
struct Batch {
  std::vector<Change> changes = {};
  std::int64_t revision = 0;  // the changes are complete up to and including this revision
  bool has_prev_kv = false;
  etcd::ResponseHeader header = {};
  std::int64_t compact_revision = 0;
  bool is_compacted = false;  // the first revision is compacted, so there are no changes
  std::uint64_t auth_revision = 0;
};

class ChangeReader {
 public:
  using Result = std::expected<Batch, grpc::Status>;
  using OnBatch = std::move_only_function<void(Result)>;

  ChangeReader(port::Executor& executor, KeyspaceClient& client) : read_(executor, client) {}

  // Reads one step, or as many steps as its only revision needs.
  void start(etcd::ChangesRequest request, OnBatch on_batch);
  void cancel();
  [[nodiscard]] bool is_running() const { return on_batch_ != nullptr; }

 private:
  void step();
  void on_step(const Outcome& outcome);
  void finish(Result result);

  RetryingRead read_;
  etcd::ChangesRequest request_;
  std::vector<Change> changes_;
  OnBatch on_batch_;
};

}  // namespace ostraka::gateway::etcd_api::watch
