// Tells an incremental backup which keys the shard's change log names.
//
// Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "storage/kv/state/keyspaces.h"
#include "storage/kv/state/shard_state.h"

namespace ostraka::kv {

// Executes a codec::ChangedKeysStep that MvccReads has admitted. `keyspaces` is the table at its
// timestamp. Errors: io_error, corruption, format_unknown.
[[nodiscard]] base::Status answer_changed_keys(ShardState& state, const Keyspaces& keyspaces,
                                               const codec::Operation& operation,
                                               codec::ResultWriter& out);

}  // namespace ostraka::kv
