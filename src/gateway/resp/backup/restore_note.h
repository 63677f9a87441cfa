// Where `ostraka backup restore` records that it has begun and not finished
// (docs/formats/backup.md).
#pragma once

#include "base/bytes.h"
#include "model/ids.h"

namespace ostraka::gateway::resp {

// In the home shard, beyond every database, and never restored.
inline constexpr model::KeyspaceId kBackupKeyspace{0xffff'0010U};
inline constexpr base::ByteView kRestoringKey = "restoring";

}  // namespace ostraka::gateway::resp
