// The rows of a shard as they were at a moment, and former ones, a few at a time: for backups.
//
// Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "kv/mvcc/mvcc_view.h"

namespace ostraka::kv {

// Answers mvcc_rows; `view` shows its moment. Errors: io_error, corruption.
[[nodiscard]] base::Status answer_mvcc_rows(MvccView& view, const codec::Operation& operation,
                                            codec::ResultWriter& out);

}  // namespace ostraka::kv
