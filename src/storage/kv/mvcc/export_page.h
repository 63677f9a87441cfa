// Serves export_changes: one page of the changes that build a keyspace as of a timestamp
// (codec/standby/export_changes.h).
//
// The work for a page is bounded, however much was written or deleted since the timestamp. Threads:
// the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "storage/kv/mvcc/mvcc_view.h"

namespace ostraka::kv {

// `view` must show the operation's timestamp. Errors: io_error, corruption, format_unknown. A wrong
// cursor is a failure in `out` and never an error, because it comes from another cluster.
[[nodiscard]] base::Status answer_export_step(MvccView& view, bool is_etcd,
                                              const codec::Operation& operation,
                                              codec::ResultWriter& out);

}  // namespace ostraka::kv
