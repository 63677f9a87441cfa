#include "cluster/standby/progress.h"

#include "cluster/standby/encoded_lists.h"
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

void read_part_progress(base::Reader& in, std::vector<PartProgress>& parts) {
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    PartProgress part{.source = model::KeyspaceId(in.u32()),
                      .local = model::KeyspaceId(in.u32()),
                      .state = static_cast<PartState>(in.u8()),
                      .copied_at = in.i64(),
                      .copy_cursor = std::string(in.bytes()),
                      .copied_bytes = in.varint()};
    if (part.state > PartState::visible || (!parts.empty() && part.source <= parts.back().source)) {
      in.mark_bad();
    }
    parts.push_back(std::move(part));
  }
}

StagedTimestamp read_staged_timestamp(base::Reader& in) {
  StagedTimestamp staged{.timestamp = in.i64(), .is_complete = in.u8() != 0};
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    staged.keyspaces.push_back({.keyspace = model::KeyspaceId(in.u32()),
                                .pieces = in.varint(),
                                .applied = in.varint(),
                                .has_flush = in.u8() != 0});
    if (staged.keyspaces.back().applied > staged.keyspaces.back().pieces) {
      in.mark_bad();
    }
  }
  return staged;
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

std::string encode(const Progress& progress) {
  std::string encoded;
  base::Writer out(encoded);
  const bool is_extended = !progress.retired.empty() || !progress.excluded.empty();
  out.u8(is_extended ? kProgressFormatExtended : kProgressFormat);
  out.varint(progress.fence_epoch);
  out.bytes(progress.role_state);
  out.u64(progress.pair.id);
  out.varint(progress.pair.term);
  out.i64(progress.applied);
  out.u8(progress.is_consistent ? 1 : 0);
  out.varint(progress.parts.size());
  for (const PartProgress& part : progress.parts) {
    out.u32(part.source.value());
    out.u32(part.local.value());
    out.u8(static_cast<std::uint8_t>(part.state));
    out.i64(part.copied_at);
    out.bytes(part.copy_cursor);
    out.varint(part.copied_bytes);
  }
  out.u32(progress.source_next_keyspace.value());
  write_items(progress.discarded, out);
  out.i64(progress.staged.timestamp);
  out.u8(progress.staged.is_complete ? 1 : 0);
  out.varint(progress.staged.keyspaces.size());
  for (const StagedChanges& staged : progress.staged.keyspaces) {
    out.u32(staged.keyspace.value());
    out.varint(staged.pieces);
    out.varint(staged.applied);
    out.u8(staged.has_flush ? 1 : 0);
  }
  out.bytes(progress.stop_reason);
  out.u8(progress.is_damaged ? 1 : 0);
  if (is_extended) {
    out.varint(progress.retired.size());
    for (const RetiredPart& part : progress.retired) {
      out.u32(part.local.value());
      out.i64(part.applied);
    }
    write_items(progress.excluded, out);
  }
  return encoded;
}

base::Result<Progress> decode_progress(base::ByteView encoded) {
  if (encoded.empty()) {
    return Progress();
  }
  base::Reader in(encoded);
  const std::uint8_t format = in.u8();
  if (format != kProgressFormat && format != kProgressFormatExtended) {
    return base::fail(base::ErrorCode::format_unknown, "the standby's progress record");
  }
  Progress progress{.fence_epoch = in.varint(),
                    .role_state = std::string(in.bytes()),
                    .pair = {.id = in.u64(), .term = in.varint()},
                    .applied = in.i64(),
                    .is_consistent = in.u8() != 0};
  read_part_progress(in, progress.parts);
  progress.source_next_keyspace = model::KeyspaceId(in.u32());
  progress.discarded = read_items<model::KeyspaceId>(in);
  progress.staged = read_staged_timestamp(in);
  progress.stop_reason = in.bytes();
  progress.is_damaged = in.u8() != 0;
  if (format == kProgressFormatExtended) {
    for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
      progress.retired.push_back({.local = model::KeyspaceId(in.u32()), .applied = in.i64()});
    }
    progress.excluded = read_items<std::string>(in);
  }
  if (!in.finished()) {
    return base::fail(base::ErrorCode::malformed, "the standby's progress record");
  }
  return progress;
}

}  // namespace ostraka::standby
