#include "storage/kv/change_log/change_log_part.h"

#include "storage/kv/change_log/row_key.h"
#include "storage/kv/change_log_range.h"
#include "storage/kv/state/shard_state.h"
#include "storage/kv/state/state_hash.h"

#include <optional>

namespace ostraka::kv {
namespace {

// A frozen shard's rows are left out: on some nodes the neighbour has already absorbed them.
std::vector<port::FamilyRange> compared_rows(const ShardState& state) {
  std::vector<port::FamilyRange> ranges;
  if (state.meta.extent.frozen()) {
    return ranges;
  }
  const std::optional<model::ShardBounds>& bounds = state.meta.extent.bounds();
  for (const auto& [keyspace, stream] : state.change_log.streams()) {
    ranges.push_back(bounds.has_value() ? change_log_range(*bounds)
                                        : change_rows_between(keyspace, {}, {}));
  }
  return ranges;
}

}  // namespace

base::Status ChangeLogPart::load(ShardState& state, Sessions*) const {
  return state.change_log.load();
}

// The rows stay in place. The child holds those that earlier merges left in its range.
void ChangeLogPart::split(ShardState& state, const NewShard& child) const {
  if (state.change_log.has_streams()) {
    put_change_streams(*state.buffer.batch, child.id, state.change_log.streams());
  }
}

void ChangeLogPart::recover(ShardState& state, const NewShard& successor) const {
  ChangeStreamStates streams = state.change_log.streams();
  for (auto& [keyspace, stream] : streams) {
    stream.note_lost_writes(state.mvcc.now());
  }
  if (!streams.empty()) {
    put_change_streams(*state.buffer.batch, successor.id, streams);
  }
}

base::Status ChangeLogPart::merge(ShardState& state, const codec::ShardMerge& right,
                                  model::LogIndex) const {
  return state.change_log.absorb(right.other);
}

void ChangeLogPart::snapshot(const SnapshotScope& scope,
                             std::vector<port::FamilyRange>& ranges) const {
  if (scope.change_rows.has_value()) {
    ranges.push_back(*scope.change_rows);
  }
}

base::Status ChangeLogPart::hash(ShardState& state, Sessions&, StateHasher& hasher) const {
  if (std::string record = encode_change_streams(state.change_log.streams()); !record.empty()) {
    hasher.add(record);
  }
  for (const port::FamilyRange& rows : compared_rows(state)) {
    OSTRAKA_TRY(hash_rows(state.engine, rows, 0, hasher));
  }
  return {};
}

void ChangeLogPart::checksum(const ShardState& state, ChecksumPlan& plan) const {
  plan.fixed_metadata.append(encode_change_streams(state.change_log.streams()));
  plan.change_rows = compared_rows(state);
}

}  // namespace ostraka::kv
