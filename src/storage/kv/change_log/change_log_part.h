// The change log as a part of the shard's replicated state (state/shard_part.h).
//
// Threads: the shard's reactor.
#pragma once

#include "storage/kv/state/shard_part.h"

#include <string_view>
#include <vector>

namespace ostraka::kv {

class ChangeLogPart final : public ShardPart {
 public:
  std::string_view name() const override { return "change log"; }
  base::Status load(ShardState& state, Sessions* sessions) const override;
  void split(ShardState& state, const NewShard& child) const override;
  void recover(ShardState& state, const NewShard& successor) const override;
  base::Status merge(ShardState& state, const codec::ShardMerge& right,
                     model::LogIndex index) const override;
  void snapshot(const SnapshotScope& scope, std::vector<port::FamilyRange>& ranges) const override;
  base::Status hash(ShardState& state, Sessions& sessions, StateHasher& hasher) const override;
  void checksum(const ShardState& state, ChecksumPlan& plan) const override;
};

}  // namespace ostraka::kv
