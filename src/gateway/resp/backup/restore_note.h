// Where `ostraka backup restore` records that it has begun and not finished
// (docs/formats/backup.md).
#pragma once

#include "base/bytes.h"
#include "model/ids.h"

namespace ostraka::gateway::resp {

// An internal keyspace of the meta shard. It belongs to no database and is never restored.
inline constexpr model::KeyspaceId kBackupKeyspace{0xffff'0010U};
inline constexpr base::ByteView kRestoringKey = "restoring";

}  // namespace ostraka::gateway::resp
