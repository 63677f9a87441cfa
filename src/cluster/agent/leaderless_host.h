// Adapts the store to the interface that leaderless keyspaces use.
//
// Threads: one reactor.
#pragma once

#include "replication/replica_store/store.h"
#include "routing/leaderless/environment.h"

#include <functional>
#include <utility>
#include <vector>

namespace ostraka::cluster {

class LeaderlessHost final : public leaderless::Host {
 public:
  explicit LeaderlessHost(store::Store& store) : store_(store) {}

  [[nodiscard]] const std::vector<model::Member>& members() const override {
    return store_.members();
  }
  [[nodiscard]] model::ClusterVersion cluster_version() const override {
    const replica::Replica* const meta_shard = store_.find(model::kMetaShard);
    return meta_shard == nullptr ? model::kClusterVersionFirst : meta_shard->cluster_version();
  }
  [[nodiscard]] base::WallTime wall() override { return store_.fence().wall(); }
  void checkpoint(std::move_only_function<void(base::Status)> on_done) override {
    store_.checkpoint(std::move(on_done));
  }
  [[nodiscard]] bool has_room() const override { return !store_.is_out_of_space(); }
  [[nodiscard]] bool is_damaged() const override { return store_.is_damaged(); }
  [[nodiscard]] base::Budget* record_budget() override { return &store_.record_budget(); }

 private:
  store::Store& store_;
};

}  // namespace ostraka::cluster
