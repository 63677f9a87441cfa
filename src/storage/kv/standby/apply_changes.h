// Executes apply_changes (codec/standby/steps.h): repeats another cluster's changes in this shard.
//
// The changes run at log time zero, so no key or field counts as expired, and the result does not
// depend on either cluster's clock. They go through the same classes as clients' writes, which
// record changes and old versions and wake blocked clients.
//
// Errors: io_error, corruption, format_unknown. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"

#include <span>

namespace ostraka::kv {

// Tries all apply_changes operations of a command without effect. If one fails, writes the result
// of the whole command and returns false.
[[nodiscard]] base::Result<bool> try_applied_changes(LiveKeys& keys,
                                                     std::span<const codec::Operation> command,
                                                     codec::ResultWriter& out);

// Requires that try_applied_changes() has passed, and that the keys have not changed since. The
// fence may have opened, because a write intent is resolved later.
[[nodiscard]] base::Status apply_changes(LiveKeys& keys, const codec::Operation& operation,
                                         model::LogIndex index, codec::ResultWriter& out);

}  // namespace ostraka::kv
