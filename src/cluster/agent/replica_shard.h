// Implements router::Shard on the store's local replica. Without a local replica it only names the
// leader known from shard reports, and the router forwards to that node. A replica on another
// reactor is reached through its proxy; only state() and log_time_now() stop that reactor.
#pragma once

#include "cluster/reports/load_samples.h"
#include "cluster/reports/shard_reports.h"
#include "model/ids.h"
#include "replication/replica_store/store.h"
#include "routing/router/cluster_router.h"
#include "routing/router/shard.h"

#include <map>
#include <memory>
#include <optional>
#include <span>

namespace ostraka::cluster {

class ReplicaShard final : public router::Shard {
 public:
  ReplicaShard(store::Store& store, const ShardReports& reports, LoadSamples& samples,
               model::ShardId shard)
      : store_(store), reports_(reports), samples_(samples), shard_(shard) {}

  [[nodiscard]] bool leads() const override { return store_.leads(shard_); }
  [[nodiscard]] model::NodeId leader() const override;
  [[nodiscard]] model::Term term() const override;
  [[nodiscard]] bool is_executing_long_command() const override;
  [[nodiscard]] base::Status submit_commands(model::SessionId session, model::Serial first_serial,
                                             model::Serial acknowledged,
                                             std::span<const base::ByteView> commands) override;
  [[nodiscard]] base::Status register_session(model::SessionId session) override;
  void expect_command() override;
  void read(replica::Read& read) override;
  void cancel_read(replica::Read& read) override { store_.cancel_read(shard_, read); }
  [[nodiscard]] base::WallTime log_time_now() const override;
  void seek_leader() override { store_.wake(shard_); }
  [[nodiscard]] kv::StateMachine* state() override;
  [[nodiscard]] std::optional<replica::LogPosition> applied() override;

 private:
  [[nodiscard]] bool is_disconnected(model::NodeId leader) const;
  // For load samples. Null for the meta shard, and while the local replica has no bounds.
  [[nodiscard]] const model::Partition* partition();

  store::Store& store_;
  const ShardReports& reports_;
  LoadSamples& samples_;
  model::ShardId shard_;
  std::optional<model::Partition> partition_;  // never changes
};

class ReplicaShards final : public router::ShardAccess {
 public:
  ReplicaShards(store::Store& store, const ShardReports& reports, LoadSamples& samples)
      : store_(store), reports_(reports), samples_(samples) {}

  [[nodiscard]] router::Shard& at(model::ShardId shard) override {
    std::unique_ptr<ReplicaShard>& known = shards_[shard];
    if (known == nullptr) {
      known = std::make_unique<ReplicaShard>(store_, reports_, samples_, shard);
    }
    return *known;
  }

 private:
  store::Store& store_;
  const ShardReports& reports_;
  LoadSamples& samples_;
  std::map<model::ShardId, std::unique_ptr<ReplicaShard>> shards_;
};

}  // namespace ostraka::cluster
