// Executes codec::ScanCellsStep. Errors: io_error, corruption. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "storage/kv/state/shard_state.h"

namespace ostraka::kv {

[[nodiscard]] base::Status answer_scan_cells(ShardState& state, const codec::Operation& operation,
                                             codec::ResultWriter& out);

}  // namespace ostraka::kv
