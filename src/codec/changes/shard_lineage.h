// The lineage of a shard, and the request that reads it.
//
// Its positions are timestamps, and the ID of a timeline is the log time at which it began. A
// timeline is therefore a span of the shard's clock, and a bare timestamp can be looked up.
//
// Format: docs/formats/changes.md. Design: docs/design/0055. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/wire.h"
#include "codec/changes/change_log.h"
#include "codec/cluster/lineage.h"
#include "codec/command/result_array.h"
#include "model/lineage.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::codec {

// None if no timeline has the timestamp. A timeline includes the timestamp before its first, which
// is what the shard has resolved at its start.
[[nodiscard]] inline model::TimelineId timeline_at(const model::Lineage& lineage,
                                                   Timestamp timestamp) {
  const auto at = static_cast<std::uint64_t>(timestamp);
  const auto found = std::ranges::find_if(lineage.ends, [at](const model::LineagePoint& end) {
    return end.timeline.value() <= at + 1 && at <= end.position;
  });
  return found == lineage.ends.end() ? model::TimelineId() : found->timeline;
}

// `diverged`: the shard's clock has skipped the timestamp between two timelines, or has not reached
// it. An empty lineage is from before cluster version 6, and rules nothing out.
[[nodiscard]] inline model::Ancestry ancestry_at(const model::Lineage& lineage,
                                                 Timestamp timestamp) {
  if (!timeline_at(lineage, timestamp).is_none()) {
    return model::Ancestry::contained;
  }
  return lineage.ends.empty() || std::cmp_less_equal(timestamp, lineage.forgotten_upto)
             ? model::Ancestry::forgotten
             : model::Ancestry::diverged;
}

// A read. Reply: a LineageReply.
struct ReadLineageStep {
  static constexpr std::uint32_t kFlag = 1;
  model::KeyspaceId keyspace = {};
  base::ByteView position = {};

  // It shares its op code with ChangeLogStatusStep.
  [[nodiscard]] static bool matches(const Operation& step) {
    return step.code == OpCode::change_log_status && (step.flags & kFlag) != 0;
  }
  [[nodiscard]] Operation encode() const {
    return {
        .code = OpCode::change_log_status, .keyspace = keyspace, .flags = kFlag, .key = position};
  }
};

struct LineageReply {
  std::string upper = {};  // both as in ChangeLogStatus
  Timestamp complete_after = 0;
  model::Lineage lineage = {};
};

inline void write_lineage_reply(const LineageReply& reply, ResultWriter& out) {
  out.array(3);
  out.bytes(reply.upper);
  out.integer(reply.complete_after);
  out.bytes(wire::encode(reply.lineage, lineage_layout));
}

// A shard without a lineage ignores the flag and sends its status. nullopt for any other shape.
[[nodiscard]] inline std::optional<LineageReply> read_lineage_reply(base::ByteView result) {
  if (const std::optional<ChangeLogStatus> status = read_change_log_status(result)) {
    return LineageReply{.upper = status->upper, .complete_after = status->complete_after};
  }
  const auto values = read_array<3>(result);
  if (!values.has_value()) {
    return std::nullopt;
  }
  const auto& [upper, complete_after, encoded] = *values;
  base::Result<model::Lineage> lineage = wire::decode(encoded.bytes, lineage_layout, "lineage");
  if (!lineage.has_value()) {
    return std::nullopt;
  }
  return LineageReply{.upper = std::string(upper.bytes),
                      .complete_after = complete_after.integer,
                      .lineage = *std::move(lineage)};
}

}  // namespace ostraka::codec
