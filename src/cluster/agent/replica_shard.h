// Implements router::Shard on the store's local replica. Without a local replica it only names the
// leader known from shard reports, and the router forwards to that node.
#pragma once

#include "base/assert.h"
#include "cluster/reports/load_samples.h"
#include "cluster/reports/shard_reports.h"
#include "model/ids.h"
#include "router/cluster_router.h"
#include "router/shard.h"
#include "store/store.h"

#include <map>
#include <memory>
#include <span>

namespace ostraka::cluster {

class ReplicaShard final : public router::Shard {
 public:
  ReplicaShard(store::Store& store, const ShardReports& reports, LoadSamples& samples,
               model::ShardId shard)
      : store_(store), reports_(reports), samples_(samples), shard_(shard) {}

  [[nodiscard]] bool leads() const override {
    const replica::Replica* replica = store_.find(shard_);
    return replica != nullptr && replica->leads();
  }
  [[nodiscard]] model::NodeId leader() const override {
    const replica::Replica* replica = store_.find(shard_);
    const model::NodeId leader = replica == nullptr ? model::NodeId{} : replica->leader();
    return leader.is_none() || is_disconnected(*replica) ? reports_.leader_of(shard_) : leader;
  }
  [[nodiscard]] base::Status submit_commands(model::SessionId session, model::Serial first_serial,
                                             model::Serial acknowledged,
                                             std::span<const base::ByteView> commands) override {
    replica::Replica* replica = store_.find(shard_);
    if (replica == nullptr) {
      return base::fail(base::ErrorCode::not_leader);
    }
    if (shard_ != model::kMetaShard) {
      const std::optional<model::ShardBounds>& bounds = replica->state_machine().bounds();
      for (std::size_t i = 0; bounds.has_value() && i < commands.size(); ++i) {
        samples_[shard_].note_write(commands[i], bounds->partition);
      }
    }
    return replica->submit_commands(session, first_serial, acknowledged, commands);
  }
  [[nodiscard]] base::Status register_session(model::SessionId session) override {
    replica::Replica* replica = store_.find(shard_);
    return replica == nullptr ? base::fail(base::ErrorCode::not_leader)
                              : replica->register_session(session);
  }
  void expect_command() override {
    if (replica::Replica* replica = store_.find(shard_)) {
      replica->expect_command();
    }
  }
  void read(replica::Read& read) override {
    replica::Replica* replica = store_.find(shard_);
    if (replica == nullptr) {
      read.complete(base::fail(base::ErrorCode::not_leader));
      return;
    }
    if (shard_ != model::kMetaShard) {
      sample(*replica, read.command.view());
    }
    replica->read(read);
  }
  void cancel_read(replica::Read& read) override {
    if (replica::Replica* replica = store_.find(shard_)) {
      replica->cancel_read(read);
    }
  }
  [[nodiscard]] base::WallTime log_time_now() const override {
    const replica::Replica* replica = store_.find(shard_);
    return replica == nullptr ? base::WallTime{} : replica->log_time_now();
  }
  void seek_leader() override { store_.wake(shard_); }
  [[nodiscard]] kv::StateMachine* state() override {
    replica::Replica* replica = store_.find(shard_);
    return replica == nullptr ? nullptr : &replica->state_machine();
  }

 private:
  // A removed learner receives no more messages and never campaigns, so it names a stale leader
  // until it is deleted.
  [[nodiscard]] bool is_disconnected(const replica::Replica& replica) const {
    const auto heard = reports_.heard().find(shard_);
    return heard != reports_.heard().end() && heard->second.leader != replica.leader() &&
           !replica.leads() && heard->second.report.term > replica.protocol().status().term;
  }
  void sample(replica::Replica& replica, base::ByteView command) {
    const std::optional<model::ShardBounds>& bounds = replica.state_machine().bounds();
    if (bounds.has_value()) {
      samples_[shard_].note(command, bounds->partition);
    }
  }

  store::Store& store_;
  const ShardReports& reports_;
  LoadSamples& samples_;
  model::ShardId shard_;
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
