// The encoding of a lineage and of a point in it, as parts of larger records. Format:
// docs/formats/README.md#lineage.
//
// Threads: pure functions. The caller checks the reader for truncation.
#pragma once

#include "base/bytes.h"
#include "model/lineage.h"

#include <cstdint>
#include <optional>

namespace ostraka::codec {

inline void write_lineage_point(base::Writer& out, const model::LineagePoint& point) {
  out.u64(point.timeline.value());
  out.varint(point.position);
}

[[nodiscard]] inline model::LineagePoint read_lineage_point(base::Reader& in) {
  return {.timeline = model::TimelineId{in.u64()}, .position = in.varint()};
}

inline void write_lineage(base::Writer& out, const model::Lineage& lineage) {
  out.varint(lineage.forgotten_upto);
  out.varint(lineage.ends.size());
  for (const model::LineagePoint& end : lineage.ends) {
    write_lineage_point(out, end);
  }
}

// Empty if the input is truncated or has too many timelines.
[[nodiscard]] inline std::optional<model::Lineage> read_lineage(base::Reader& in) {
  model::Lineage lineage{.ends = {}, .forgotten_upto = in.varint()};
  const std::uint64_t count = in.varint();
  if (count > model::Lineage::kTimelinesMax) {
    return std::nullopt;
  }
  while (lineage.ends.size() < count) {
    lineage.ends.push_back(read_lineage_point(in));
  }
  return in.ok() ? std::optional(lineage) : std::nullopt;
}

}  // namespace ostraka::codec
