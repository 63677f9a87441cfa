// A flag of the operations `scan` and `scan_reverse`, beside those in operation.h.
#pragma once

#include "model/cluster_version.h"

#include <cstdint>

namespace ostraka::codec {

// Each key is followed by its DataType and its value. The value is nil for a collection, and for a
// string above kWholeStringBytesMax. Older releases ignore the flag.
inline constexpr std::uint32_t kScanWithTypedValues = 4;
inline constexpr model::ClusterVersion kClusterVersionTypedScans{6};

}  // namespace ostraka::codec
