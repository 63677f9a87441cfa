// Turns the effects of a client's write into changes of cells.
//
// The write runs as in any keyspace, while the change log captures what it did. Scripts,
// transactions and commands with several keys therefore need no code of their own. Errors and
// threads: as KeyCells.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/command/operation.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"

namespace ostraka::kv {

// `changes` is the result of ChangeLog::end_capture() for the operation.
[[nodiscard]] base::Status record_local_write(LiveKeys& keys, const codec::Operation& operation,
                                              base::ByteView changes, model::LogIndex index);

}  // namespace ostraka::kv
