// Serves a parallel scan: one page of keys and values, or of sizes (codec/scan/scan_page.h).
//
// The work for a page is bounded, however much was written or deleted since the timestamp. Threads:
// the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "storage/kv/mvcc/mvcc_view.h"

namespace ostraka::kv {

// `view` must show the operation's timestamp. An etcd shard returns the keys of its store, and none
// of its other rows. Errors: io_error, corruption, format_unknown. A wrong request is a failure in
// `out` and never an error, because parts of it come from a client.
[[nodiscard]] base::Status answer_scan_step(MvccView& view, bool is_etcd,
                                            const codec::Operation& operation,
                                            codec::ResultWriter& out);

}  // namespace ostraka::kv
