#include "storage/kv/keys/expiry.h"

#include "storage/kv/change_log/recorder.h"

#include <limits>

namespace ostraka::kv {

bool may_change_expiry(std::uint32_t flags, std::int64_t old_ms, std::int64_t new_ms) {
  const auto has = [&](std::uint32_t flag) { return (flags & flag) != 0; };
  if (old_ms == 0) {
    return !has(codec::kExpireIfSome) && !has(codec::kExpireIfGreater);
  }
  return !has(codec::kExpireIfNone) && (!has(codec::kExpireIfGreater) || new_ms > old_ms) &&
         (!has(codec::kExpireIfLess) || new_ms < old_ms);
}

codec::Operation with_absolute_expiry(const ShardState& state, const codec::Operation& operation,
                                      codec::OpCode code) {
  codec::Operation absolute = operation;
  absolute.code = code;
  if (__builtin_add_overflow(operation.expiry_ms, state.meta.applied.log_time.as_milliseconds(),
                             &absolute.expiry_ms)) {
    absolute.expiry_ms = operation.expiry_ms < 0 ? std::numeric_limits<std::int64_t>::min()
                                                 : std::numeric_limits<std::int64_t>::max();
  }
  return absolute;
}

// Here 0 is a time in the past, not "no expiry", so it must never be stored as an expiry.
void set_key_expiry(LiveKeys& keys, Slot& slot, std::int64_t expiry_ms, model::LogIndex index) {
  if (expiry_ms == 0 || keys.state().expired(expiry_ms)) {
    keys.remove(slot);
  } else {
    KeyRecorder(keys.state(), slot).set_expiry(expiry_ms);
    keys.written(slot, index, expiry_ms);
  }
}

}  // namespace ostraka::kv
