// Applies the entries after a replica's applied state as if all were committed. Used when the
// replica is the last one left.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "port/log_store.h"
#include "storage/kv/state_machine.h"

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

namespace ostraka::store {

class LogTailReplay final : public kv::ApplyListener {
 public:
  // The state of the local replica of a merge's right shard.
  enum class NeighbourState : std::uint8_t { frozen, coming, never };
  using NeighbourLookup =
      std::function<NeighbourState(model::ShardId right, model::LogIndex frozen_at)>;

  // The keys of `right` now belong to the shard whose log is applied.
  using OnAbsorbed = std::function<void(model::ShardId right)>;

  LogTailReplay(NeighbourLookup look, OnAbsorbed on_absorbed)
      : look_(std::move(look)), on_absorbed_(std::move(on_absorbed)) {}

  // May be called again after an error. Errors: busy (the right shard is still catching up, or the
  // engine rejects writes), and those of StateMachine::apply().
  [[nodiscard]] base::Status apply(kv::StateMachine& state,
                                   const std::vector<port::LogEntry>& rest);
  // The shards that the replay split off.
  [[nodiscard]] std::vector<model::ShardId>& children() { return children_; }

 private:
  void on_result(model::SessionId /*session*/, model::Serial /*serial*/,
                 const base::Result<base::ByteView>& /*results*/) override {}
  void on_state_hash(model::LogIndex /*index*/, std::uint64_t /*hash*/) override {}
  void on_split(model::ShardId child) override { children_.push_back(child); }
  [[nodiscard]] base::Status prepare_absorb(model::ShardId right,
                                            model::LogIndex frozen_at) override;
  void on_absorbed(model::ShardId right) override { on_absorbed_(right); }

  NeighbourLookup look_;
  OnAbsorbed on_absorbed_;
  std::vector<model::ShardId> children_;
  bool is_void_ = false;  // the entry merges a shard that can no longer be absorbed
};

}  // namespace ostraka::store
