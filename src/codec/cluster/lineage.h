// The layouts of a lineage and of a point in it, as parts of larger records. Format:
// docs/formats/README.md#lineage.
//
// Threads: pure functions.
#pragma once

#include "base/wire.h"
#include "model/lineage.h"

namespace ostraka::codec {

inline void lineage_point_layout(wire::Io& io, model::LineagePoint& m) {
  io.u64(m.timeline);
  io.varint(m.position);
}

inline void lineage_layout(wire::Io& io, model::Lineage& m) {
  io.varint(m.forgotten_upto);
  io.list(m.ends, lineage_point_layout);
  io.check(m.ends.size() <= model::Lineage::kTimelinesMax);
}

}  // namespace ostraka::codec
