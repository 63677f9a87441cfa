// Reads of the records that the cluster keeps about itself, such as the directory. A node reads
// them without waiting, also while the meta shard has suspended work (long_work.h).
//
// Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "storage/kv/state/shard_state.h"

#include <string>

namespace ostraka::kv {

// Whether the command reads only such records, and no rows.
[[nodiscard]] bool reads_cluster_records(base::ByteView command);
// Executes such a command. It sees the committed commands that a suspended entry has executed.
[[nodiscard]] base::Status read_beside_work(ShardState& state, base::ByteView command,
                                            std::string& results);

}  // namespace ostraka::kv
