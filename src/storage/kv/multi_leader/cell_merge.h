// Executes codec::MergeCellsStep and codec::CollectCellsStep. Errors and threads: as KeyCells.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"

namespace ostraka::kv {

// Whether the cells that another site has sent are well formed. merge_cells() requires it.
[[nodiscard]] bool are_cells_valid(const codec::Operation& merge);
// A dry run computes the reply, but leaves the visible key unchanged.
[[nodiscard]] base::Status merge_cells(LiveKeys& keys, const codec::Operation& operation,
                                       model::LogIndex index, codec::ResultWriter& out);
[[nodiscard]] base::Status collect_cells(LiveKeys& keys, const codec::Operation& operation,
                                         model::LogIndex index, codec::ResultWriter& out);

}  // namespace ostraka::kv
