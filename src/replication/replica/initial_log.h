// The start of the log of a shard that was created with its keyspace, not by a split.
#pragma once

#include "model/ids.h"

namespace ostraka::replica {

// The first two entries hold the voters and the shard's key range. They stay in the stored log
// until a checkpoint covers them, although the protocol's log starts after them.
inline constexpr model::LogIndex kBootstrapIndex{2};

}  // namespace ostraka::replica
