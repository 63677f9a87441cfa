#include "storage/kv/state/lineage.h"

#include "base/wire.h"
#include "codec/changes/shard_lineage.h"
#include "storage/kv/state/meta_record.h"
#include "storage/kv/state/shard_state.h"
#include "storage/kv/state/stored_keys.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

namespace ostraka::kv {
namespace {

base::Result<model::Lineage> load_lineage(port::Engine& engine, model::ShardId shard) {
  std::string record;
  OSTRAKA_ASSIGN(const bool present,
                 engine.get(port::Family::meta, meta_key(shard, MetaKind::lineage), record));
  if (!present) {
    return model::Lineage();
  }
  base::Reader in(record);
  if (in.u8() != kMetaFormatVersion && in.ok()) {
    return base::fail(base::ErrorCode::format_unknown, "lineage record");
  }
  model::Lineage lineage = wire::read(in, codec::lineage_layout);
  if (!in.finished()) {
    return base::fail(base::ErrorCode::corruption, "lineage record");
  }
  return lineage;
}

// What happened before the first timeline is unknown.
model::Lineage ended_at(model::Lineage lineage, codec::Timestamp clock) {
  if (lineage.ends.empty()) {
    lineage.forgotten_upto = static_cast<std::uint64_t>(clock);
  } else {
    lineage.advance(static_cast<std::uint64_t>(clock));
  }
  return lineage;
}

}  // namespace

model::Lineage ShardLineage::current() const { return ended_at(stored_, state_.mvcc.now()); }

bool ShardLineage::excludes(codec::Timestamp timestamp) const {
  return codec::ancestry_at(current(), timestamp) == model::Ancestry::diverged;
}

void ShardLineage::branch(base::WallTime log_time) {
  const model::TimelineId timeline(static_cast<std::uint64_t>(MvccState::timestamp_of(log_time)));
  // The neighbour reads a frozen shard's record from the engine, at a different time on each node.
  if (state_.meta.applied.cluster_version < model::kClusterVersionLineage ||
      state_.meta.extent.frozen() || timeline <= stored_.present().timeline) {
    return;
  }
  stored_ = current();
  stored_.ends.push_back({.timeline = timeline, .position = timeline.value()});
  trim_and_put();
}

void ShardLineage::include(codec::Timestamp timestamp) {
  const model::TimelineId timeline(static_cast<std::uint64_t>(timestamp));
  if (timeline < stored_.present().timeline && excludes(timestamp)) [[unlikely]] {
    stored_.ends.insert(
        std::ranges::upper_bound(stored_.ends, timeline, {}, &model::LineagePoint::timeline),
        {.timeline = timeline, .position = timeline.value()});
    trim_and_put();
  }
}

void ShardLineage::forget_until(codec::Timestamp timestamp) {
  if (!empty()) {
    stored_.forgotten_upto =
        std::max(stored_.forgotten_upto, static_cast<std::uint64_t>(timestamp));
    put(state_.shard);
  }
}

base::Status ShardLineage::absorb(model::ShardId right) {
  if (empty()) {
    return {};
  }
  OSTRAKA_ASSIGN(model::Lineage other, load_lineage(state_.engine, right));
  other = ended_at(std::move(other), state_.mvcc.now());
  std::vector<model::LineagePoint> all;
  std::ranges::merge(current().ends, other.ends, std::back_inserter(all), {},
                     &model::LineagePoint::timeline, &model::LineagePoint::timeline);
  stored_ = {.ends = {}, .forgotten_upto = std::max(stored_.forgotten_upto, other.forgotten_upto)};
  for (const model::LineagePoint& end : all) {
    if (!empty() && end.timeline.value() <= stored_.present().position) {
      stored_.advance(end.position);
    } else {
      stored_.ends.push_back(end);
    }
  }
  trim_and_put();
  return {};
}

void ShardLineage::trim_and_put() {
  while (stored_.ends.size() > model::Lineage::kTimelinesMax) {
    stored_.forgotten_upto = std::max(stored_.forgotten_upto, stored_.ends.front().position);
    stored_.ends.erase(stored_.ends.begin());
  }
  put(state_.shard);
}

base::Status ShardLineage::load() {
  OSTRAKA_ASSIGN(stored_, load_lineage(state_.engine, state_.shard));
  return {};
}

std::string ShardLineage::encode() const {
  std::string record;
  if (!empty()) {
    base::Writer out(record);
    out.u8(kMetaFormatVersion);
    wire::append(stored_, codec::lineage_layout, record);
  }
  return record;
}

void ShardLineage::put(model::ShardId shard) const {
  if (!empty()) {
    state_.buffer.batch->put(port::Family::meta, meta_key(shard, MetaKind::lineage), encode());
  }
}

}  // namespace ostraka::kv
