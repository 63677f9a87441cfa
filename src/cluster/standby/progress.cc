#include "cluster/standby/progress.h"

#include "base/wire.h"
#include "cluster/standby/parts.h"

#include <algorithm>
#include <utility>

namespace ostraka::standby {
namespace {

constexpr std::uint8_t kProgressFormat = 1;
constexpr std::uint8_t kProgressFormatExtended = 2;

std::vector<PartMapping> mapping_of_parts(const std::vector<PartProgress>& parts, bool visible) {
  std::vector<PartMapping> mapping;
  for (const PartProgress& part : parts) {
    if ((part.state == PartState::visible) == visible) {
      mapping.push_back({.source = part.source, .local = part.local});
    }
  }
  return mapping;
}

void part_progress_layout(wire::Io& io, PartProgress& m) {
  io.u32(m.source);
  io.u32(m.local);
  io.choice(m.state, PartState::visible);
  io.i64(m.copied_at);
  io.bytes(m.copy_cursor);
  io.varint(m.copied_bytes);
}

void staged_changes_layout(wire::Io& io, StagedChanges& m) {
  io.u32(m.keyspace);
  io.varint(m.pieces);
  io.varint(m.applied);
  io.u8(m.has_flush);
  io.check(m.applied <= m.pieces);
}

void retired_part_layout(wire::Io& io, RetiredPart& m) {
  io.u32(m.local);
  io.i64(m.applied);
}

void progress_layout(wire::Io& io, Progress& m) {
  const bool is_extended = !m.retired.empty() || !m.excluded.empty();
  const std::uint8_t format = io.format(is_extended ? kProgressFormatExtended : kProgressFormat,
                                        {kProgressFormat, kProgressFormatExtended});
  io.varint(m.fence_epoch);
  io.bytes(m.role_state);
  pair_id_layout(io, m.pair);
  io.i64(m.applied);
  io.u8(m.is_consistent);
  io.list(m.parts, part_progress_layout);
  io.check(wire::is_ascending(m.parts, &PartProgress::source));
  io.u32(m.source_next_keyspace);
  io.list(m.discarded, wire::kU32);
  io.i64(m.staged.timestamp);
  io.u8(m.staged.is_complete);
  io.list(m.staged.keyspaces, staged_changes_layout);
  io.bytes(m.stop_reason);
  io.u8(m.is_damaged);
  if (format == kProgressFormatExtended) {
    io.list(m.retired, retired_part_layout);
    io.list(m.excluded, wire::kBytes);
  }
}

}  // namespace

void Progress::begin_copy(PairId new_pair, std::vector<model::KeyspaceId> to_drop) {
  end_following();
  pair = new_pair;
  parts = {{.source = kMetaPart, .local = kMetaPart}};
  discarded = std::move(to_drop);
}

void Progress::begin_without_copy(PairId new_pair, codec::Timestamp at,
                                  const std::vector<PartMapping>& mapping) {
  end_following();
  pair = new_pair;
  applied = at;
  is_consistent = true;
  for (const PartMapping& part : mapping) {
    parts.push_back(
        {.source = part.source, .local = part.local, .state = PartState::visible, .copied_at = at});
  }
  std::ranges::sort(parts, {}, &PartProgress::source);
}

// The list of staged pieces stays, so that the next follower removes them.
void Progress::end_following() {
  *this =
      Progress{.fence_epoch = fence_epoch,
               .role_state = std::move(role_state),
               .staged = {.timestamp = staged.timestamp, .keyspaces = std::move(staged.keyspaces)}};
}

std::vector<PartMapping> Progress::visible_parts() const { return mapping_of_parts(parts, true); }

std::vector<PartMapping> Progress::hidden_parts() const { return mapping_of_parts(parts, false); }

std::vector<model::KeyspaceId> Progress::consistent_parts() const {
  std::vector<model::KeyspaceId> ids;
  for (const PartMapping& part : visible_parts()) {
    ids.push_back(part.local);
  }
  for (const RetiredPart& part : retired) {
    ids.push_back(part.local);
  }
  return ids;
}

const PartProgress* Progress::find_part(model::KeyspaceId source) const {
  const auto found = std::ranges::lower_bound(parts, source, {}, &PartProgress::source);
  return found == parts.end() || found->source != source ? nullptr : &*found;
}

PartProgress* Progress::find_part(model::KeyspaceId source) {
  const auto found = std::ranges::lower_bound(parts, source, {}, &PartProgress::source);
  return found == parts.end() || found->source != source ? nullptr : &*found;
}

std::string encode(const Progress& progress) { return wire::encode(progress, progress_layout); }

base::Result<Progress> decode_progress(base::ByteView encoded) {
  if (encoded.empty()) {
    return Progress();
  }
  return wire::decode(encoded, progress_layout, "the standby's progress record");
}

}  // namespace ostraka::standby
