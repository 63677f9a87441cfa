#include "kv/types/string/string_operations.h"

#include "kv/apply/limits.h"
#include "kv/change_log/recorder.h"
#include "kv/keys/expiry.h"
#include "kv/types/string/number.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace ostraka::kv {

using codec::Failure;
using codec::OpCode;

namespace {

// Writes wrong_type and returns true if the key holds another type.
bool rejects_type(bool live, const Slot& slot, codec::ResultWriter& out) {
  const bool refuses = live && slot.type != 0;
  if (refuses) {
    out.failure(Failure::wrong_type);
  }
  return refuses;
}

}  // namespace

base::Status StringOperations::look_up(const Operation& operation, Writer& out) {
  LiveRecord live;
  OSTRAKA_ASSIGN(const bool present, keys_.find(operation.keyspace, operation.key, live));
  if (present && live.type != 0) {
    out.failure(Failure::wrong_type);
  } else if (operation.code == OpCode::get) {
    present ? out.bytes(live.value) : out.nil();
  } else {
    out.integer(present ? static_cast<std::int64_t>(live.value.size()) : 0);
  }
  return {};
}

// Indexes are inclusive, negative indexes count from the end, and the range is clamped.
base::Status StringOperations::get_range(const Operation& operation, Writer& out) {
  LiveRecord live;
  OSTRAKA_ASSIGN(const bool present, keys_.find(operation.keyspace, operation.key, live));
  if (present && live.type != 0) {
    out.failure(Failure::wrong_type);
    return {};
  }
  const auto size = static_cast<std::int64_t>(present ? live.value.size() : 0);
  std::int64_t start = operation.number;
  std::int64_t end = operation.number2;
  start = std::max<std::int64_t>(start < 0 ? start + size : start, 0);
  end = std::max<std::int64_t>(end < 0 ? end + size : end, 0);
  end = std::min(end, size - 1);
  const bool inverted =
      operation.number < 0 && operation.number2 < 0 && operation.number > operation.number2;
  if (inverted || start > end || size == 0) {
    out.bytes({});
    return {};
  }
  out.bytes(live.value.substr(static_cast<std::size_t>(start),
                              static_cast<std::size_t>(end - start) + 1));
  return {};
}

base::Status StringOperations::set(const Operation& operation, model::LogIndex index, Writer& out) {
  if (operation.value.size() > kValueBytesMax) {
    out.failure(Failure::too_long);
    return {};
  }
  if (operation.flags != 0) {
    return set_conditional(operation, index, out);
  }
  Slot& slot = keys_.overwrite(operation.keyspace, operation.key);
  KeyRecorder(state_, slot).put(operation.value, operation.expiry_ms);
  keys_.begin_string(slot);
  slot.value.assign(operation.value);
  keys_.written(slot, index, operation.expiry_ms);
  out.ok();
  return {};
}

base::Status StringOperations::set_conditional(const Operation& operation, model::LogIndex index,
                                               Writer& out) {
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool live = keys_.is_live(*slot);
  if ((operation.flags & codec::kSetGet) != 0 && rejects_type(live, *slot, out)) {
    return {};
  }
  const bool stopped = ((operation.flags & codec::kSetIfAbsent) != 0 && live) ||
                       ((operation.flags & codec::kSetIfPresent) != 0 && !live);
  if ((operation.flags & codec::kSetGet) != 0) {
    live ? out.bytes(slot->value) : out.nil();
  } else {
    stopped ? out.nil() : out.ok();
  }
  if (stopped) {
    return {};
  }
  const bool keep = (operation.flags & codec::kSetKeepTtl) != 0;
  const std::int64_t kept = live ? slot->expiry_ms : 0;
  KeyRecorder(state_, *slot).put(operation.value, keep ? kept : operation.expiry_ms);
  keys_.begin_string(*slot);
  slot->value.assign(operation.value);
  keys_.written(*slot, index, keep ? kept : operation.expiry_ms);
  return {};
}

base::Status StringOperations::increment(const Operation& operation, model::LogIndex index,
                                         Writer& out) {
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool live = keys_.is_live(*slot);
  if (rejects_type(live, *slot, out)) {
    return {};
  }
  const auto old = live ? parse_integer(slot->value) : 0;
  if (!old.has_value()) {
    out.failure(Failure::not_an_integer);
    return {};
  }
  const auto sum = checked_add(*old, operation.number);
  if (!sum.has_value()) {
    out.failure(Failure::overflow);
    return {};
  }
  StringEdit edit(state_, *slot, 0);
  keys_.begin_string(*slot);
  write_integer(*sum, slot->value);
  edit.finish();
  keys_.written(*slot, index, live ? slot->expiry_ms : 0);
  out.integer(*sum);
  return {};
}

base::Status StringOperations::append(const Operation& operation, model::LogIndex index,
                                      Writer& out) {
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool live = keys_.is_live(*slot);
  if (rejects_type(live, *slot, out)) {
    return {};
  }
  const std::size_t size = live ? slot->value.size() : 0;
  const bool exceeds_limit =
      operation.number > 0 && std::cmp_greater(size + operation.value.size(), operation.number);
  if (exceeds_limit || !value_fits(state_, size, operation.value.size())) {
    out.failure(Failure::too_long);
    return {};
  }
  StringEdit edit(state_, *slot, size + operation.value.size());
  if (!live) {
    keys_.begin_string(*slot);
    slot->value.clear();
  }
  edit.will_write(size, operation.value.size());
  slot->value.append(operation.value);
  edit.finish();
  keys_.written(*slot, index, live ? slot->expiry_ms : 0);
  out.integer(static_cast<std::int64_t>(slot->value.size()));
  return {};
}

base::Status StringOperations::set_range(const Operation& operation, model::LogIndex index,
                                         Writer& out) {
  if (operation.number < 0) {
    out.failure(Failure::offset_out_of_range);
    return {};
  }
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool live = keys_.is_live(*slot);
  if (rejects_type(live, *slot, out)) {
    return {};
  }
  const std::size_t size = live ? slot->value.size() : 0;
  if (operation.value.empty()) {
    out.integer(static_cast<std::int64_t>(size));
    return {};
  }
  const auto offset = static_cast<std::size_t>(operation.number);
  const std::size_t length = operation.value.size();
  if (offset > kValueBytesMax || !value_fits(state_, std::max(size, offset + length), 0)) {
    out.failure(Failure::too_long);
    return {};
  }
  StringEdit edit(state_, *slot, std::max(size, offset + length));
  if (!live) {
    keys_.begin_string(*slot);
    slot->value.clear();
  }
  edit.will_write(offset, length);
  if (slot->value.size() < offset + length) {
    slot->value.resize(offset + length, '\0');
  }
  std::memcpy(slot->value.data() + offset, operation.value.data(), length);
  edit.finish();
  keys_.written(*slot, index, live ? slot->expiry_ms : 0);
  out.integer(static_cast<std::int64_t>(slot->value.size()));
  return {};
}

base::Status StringOperations::get_remove(const Operation& operation, Writer& out) {
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool live = keys_.is_live(*slot);
  if (rejects_type(live, *slot, out)) {
    return {};
  }
  if (!live) {
    out.nil();
    return {};
  }
  out.bytes(slot->value);
  keys_.remove(*slot);
  return {};
}

base::Status StringOperations::get_expire(const Operation& operation, model::LogIndex index,
                                          Writer& out) {
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool live = keys_.is_live(*slot);
  if (rejects_type(live, *slot, out)) {
    return {};
  }
  if (!live) {
    out.nil();
    return {};
  }
  out.bytes(slot->value);
  if ((operation.flags & codec::kGetExpireSet) != 0) {
    set_key_expiry(keys_, *slot, operation.expiry_ms, index);
  } else if ((operation.flags & codec::kGetExpirePersist) != 0 && slot->expiry_ms != 0) {
    KeyRecorder(state_, *slot).set_expiry(0);
    keys_.written(*slot, index, 0);
  }
  return {};
}

}  // namespace ostraka::kv
