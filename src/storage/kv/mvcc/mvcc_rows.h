// Exports a shard's rows as of a timestamp, and its old versions, page by page for backups.
//
// Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "storage/kv/mvcc/mvcc_view.h"

namespace ostraka::kv {

// Executes mvcc_rows. `view` must show the operation's timestamp. Errors: io_error, corruption.
[[nodiscard]] base::Status answer_mvcc_rows(MvccView& view, const codec::Operation& operation,
                                            codec::ResultWriter& out);

}  // namespace ostraka::kv
