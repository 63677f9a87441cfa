// The node's log, as the replicas of another reactor see it. The main reactor remains its only
// writer, so the shards of all reactors share each sync.
//
// Threads: the replicas' reactor. The methods that return something, attach() and
// remove_listener() require that the reactors are stopped.
#pragma once

#include "port/log_store.h"
#include "port/task/callback_guard.h"
#include "replication/replica_store/reactors/reactor_link.h"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace ostraka::store {

class LogProxy final : public port::LogStore {
 public:
  explicit LogProxy(ReactorLink& link) : link_(link), log_(link.node.log) {}

  void append(model::ShardId shard, std::uint64_t cookie, port::LogWrite write) override;
  void read(model::ShardId shard, model::LogIndex first, model::LogIndex end, std::size_t max_bytes,
            OnRead on_read) override;
  void compact(model::ShardId shard, model::LogIndex index, model::Term term) override;
  void reset(model::ShardId shard, std::uint64_t cookie, model::LogIndex index, model::Term term,
             const protocol::HardState& hard_state) override;
  void start_after(model::ShardId shard, std::uint64_t cookie, model::LogIndex index,
                   model::Term term) override;

  void attach(model::ShardId shard, port::DurableListener& listener) override;
  void remove_listener(model::ShardId shard) override { stopped_log().remove_listener(shard); }
  [[nodiscard]] base::Result<port::RecoveredLog> take_recovered(model::ShardId shard) override {
    return stopped_log().take_recovered(shard);
  }
  [[nodiscard]] std::vector<model::ShardId> shards() const override {
    return stopped_log().shards();
  }
  [[nodiscard]] std::uint64_t pinned_bytes(model::ShardId shard) const override {
    return stopped_log().pinned_bytes(shard);
  }
  [[nodiscard]] port::LogStoreStats stats() const override { return stopped_log().stats(); }

 private:
  [[nodiscard]] port::LogStore& stopped_log() const;

  ReactorLink& link_;
  port::LogStore& log_;
  port::CallbackGuard guard_;  // the log outlives the store
};

}  // namespace ostraka::store
