// The manifest of a shard with shared storage, as a part of its state (state/shard_part.h).
#pragma once

#include "storage/kv/state/shard_part.h"

namespace ostraka::kv {

class ManifestPart final : public ShardPart {
 public:
  [[nodiscard]] std::string_view name() const override { return "manifest"; }
  [[nodiscard]] base::Status load(ShardState& state, Sessions* sessions) const override;
  void split(ShardState& state, const NewShard& child) const override;
  void recover(ShardState& state, const NewShard& successor) const override;
  [[nodiscard]] base::Status merge(ShardState& state, const codec::ShardMerge& right,
                                   model::LogIndex index) const override;
  // Stored in the family `meta`, which is always transferred. The tables stay in the store.
  void snapshot(const SnapshotScope&, std::vector<port::FamilyRange>&) const override {}
  [[nodiscard]] base::Status hash(ShardState& state, Sessions& sessions,
                                  StateHasher& hasher) const override;
  void checksum(const ShardState& state, ChecksumPlan& plan) const override;
};

}  // namespace ostraka::kv
