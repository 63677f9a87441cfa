// Shows and resolves the conflicts of one key. Errors and threads: as KeyCells.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"

namespace ostraka::kv {

[[nodiscard]] base::Status answer_conflicts(LiveKeys& keys, const codec::Operation& operation,
                                            codec::ResultWriter& out);
[[nodiscard]] base::Status resolve_conflicts(LiveKeys& keys, const codec::Operation& operation,
                                             model::LogIndex index, codec::ResultWriter& out);

}  // namespace ostraka::kv
