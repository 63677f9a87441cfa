// The size limits of the databases in a restore.
#pragma once

#include "base/result.h"
#include "cli/backup/backup_client.h"
#include "storage/backup/restore_plan.h"
#include "storage/kv/dump.h"

#include <span>

namespace ostraka::cli {

// Sets each database's `size_limit` from the directory in the backup's meta shard.
[[nodiscard]] base::Status read_size_limits(kv::Dump& meta_shard,
                                            std::span<backup::RestoredDatabase> plan);
// Refuses a target database whose own limit could evict or refuse the restored keys.
[[nodiscard]] base::Status check_size_limits(BackupClient& client,
                                             std::span<const backup::RestoredDatabase> plan);

}  // namespace ostraka::cli
