#include "storage/kv/shared/manifest_part.h"

#include "storage/kv/shared_storage.h"
#include "storage/kv/state/shard_state.h"
#include "storage/kv/state/state_hash.h"

namespace ostraka::kv {
namespace {

// Without the references, which differ by the garbage that a leader has deleted. The rows are
// compared as keys.
void append_manifest_position(const ShardState& state, std::string& out) {
  if (state.shared != nullptr) {
    base::Writer writer(out);
    writer.varint(state.shared->manifest().sequence);
    writer.varint(state.shared->manifest().flushed_version);
  }
}

}  // namespace

base::Status ManifestPart::load(ShardState& state, Sessions*) const {
  return state.shared != nullptr ? state.shared->load() : base::Status();
}

void ManifestPart::split(ShardState& state, const NewShard& child) const {
  if (state.shared != nullptr) {
    state.shared->hand_over(child);
    state.shared->keep_own_tables();
  }
}

void ManifestPart::recover(ShardState& state, const NewShard& successor) const {
  if (state.shared != nullptr) {
    state.shared->hand_over(successor);
  }
}

base::Status ManifestPart::merge(ShardState& state, const codec::ShardMerge& right,
                                 model::LogIndex) const {
  return state.shared != nullptr ? state.shared->absorb(right.other) : base::Status();
}

base::Status ManifestPart::hash(ShardState& state, Sessions&, StateHasher& hasher) const {
  std::string position;
  append_manifest_position(state, position);
  if (!position.empty()) {
    hasher.add(position);
  }
  return {};
}

void ManifestPart::checksum(const ShardState& state, ChecksumPlan& plan) const {
  append_manifest_position(state, plan.fixed_metadata);
}

}  // namespace ostraka::kv
