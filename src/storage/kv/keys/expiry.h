// Rules for setting the expiry of a key or a hash field. Threads: the shard's reactor.
#pragma once

#include "codec/command/operation.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"

#include <cstdint>

namespace ostraka::kv {

// Whether the kExpireIf* conditions hold for a key or field. `old_ms` is 0 if it has no expiry.
[[nodiscard]] bool may_change_expiry(std::uint32_t flags, std::int64_t old_ms, std::int64_t new_ms);

// The operation with op code `code` and its TTL converted to an absolute time, counted from the
// log time of the entry.
[[nodiscard]] codec::Operation with_absolute_expiry(const ShardState& state,
                                                    const codec::Operation& operation,
                                                    codec::OpCode code);

// Sets the key's expiry; a time in the past removes the key.
void set_key_expiry(LiveKeys& keys, Slot& slot, std::int64_t expiry_ms, model::LogIndex index);

}  // namespace ostraka::kv
