#include "kv/internal/number.h"
#include "kv/internal/operations.h"
#include "kv/internal/stored.h"

#include <cstring>
#include <limits>
#include <utility>

namespace ostraka::kv {

using codec::Failure;
using codec::OpCode;

// A deadline counted from the log time of the entry.
codec::Operation Operations::from_now(const codec::Operation& operation, OpCode code) const {
  codec::Operation absolute = operation;
  absolute.code = code;
  if (__builtin_add_overflow(operation.deadline_ms, state_.meta.applied.log_time.as_milliseconds(),
                             &absolute.deadline_ms)) {
    absolute.deadline_ms = operation.deadline_ms < 0 ? std::numeric_limits<std::int64_t>::min()
                                                     : std::numeric_limits<std::int64_t>::max();
  }
  return absolute;
}

bool Operations::fits(std::size_t value_bytes, std::size_t more) const {
  return value_bytes <= kValueBytesMax && more <= kValueBytesMax &&
         may_write(state_, value_bytes + more);
}

// An operation on strings met a key of another type.
bool Operations::refuses_type(bool live, const Slot& slot, Writer& out) {
  const bool refuses = live && slot.type != 0;
  if (refuses) {
    out.failure(Failure::wrong_type);
  }
  return refuses;
}

base::Status Operations::set(const Operation& operation, Writer& out) {
  if (operation.value.size() > kValueBytesMax) {
    out.failure(Failure::too_long);
    return {};
  }
  if (operation.flags != 0) {
    return set_conditional(operation, out);
  }
  Slot& slot = keys_.overwrite(operation.keyspace, operation.key);
  keys_.begin_string(slot);
  slot.value.assign(operation.value);
  keys_.written(slot, index_, operation.deadline_ms);
  out.ok();
  return {};
}

base::Status Operations::set_conditional(const Operation& operation, Writer& out) {
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool live = keys_.is_live(*slot);
  if ((operation.flags & codec::kSetGet) != 0 && refuses_type(live, *slot, out)) {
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
  const bool keep = (operation.flags & codec::kSetKeepDeadline) != 0;
  const std::int64_t kept = live ? slot->deadline_ms : 0;
  keys_.begin_string(*slot);
  slot->value.assign(operation.value);
  keys_.written(*slot, index_, keep ? kept : operation.deadline_ms);
  return {};
}

base::Status Operations::remove(const Operation& operation, Writer& out) {
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool live = keys_.is_live(*slot);
  if (live) {
    keys_.remove(*slot);
  }
  out.integer(live ? 1 : 0);
  return {};
}

base::Status Operations::increment(const Operation& operation, Writer& out) {
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool live = keys_.is_live(*slot);
  if (refuses_type(live, *slot, out)) {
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
  keys_.begin_string(*slot);
  write_integer(*sum, slot->value);
  keys_.written(*slot, index_, live ? slot->deadline_ms : 0);
  out.integer(*sum);
  return {};
}

base::Status Operations::append(const Operation& operation, Writer& out) {
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool live = keys_.is_live(*slot);
  if (refuses_type(live, *slot, out)) {
    return {};
  }
  const std::size_t size = live ? slot->value.size() : 0;
  const bool exceeds_limit =
      operation.number > 0 && std::cmp_greater(size + operation.value.size(), operation.number);
  if (exceeds_limit || !fits(size, operation.value.size())) {
    out.failure(Failure::too_long);
    return {};
  }
  if (!live) {
    keys_.begin_string(*slot);
    slot->value.clear();
  }
  slot->value.append(operation.value);
  keys_.written(*slot, index_, live ? slot->deadline_ms : 0);
  out.integer(static_cast<std::int64_t>(slot->value.size()));
  return {};
}

base::Status Operations::set_range(const Operation& operation, Writer& out) {
  if (operation.number < 0) {
    out.failure(Failure::offset_out_of_range);
    return {};
  }
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool live = keys_.is_live(*slot);
  if (refuses_type(live, *slot, out)) {
    return {};
  }
  const std::size_t size = live ? slot->value.size() : 0;
  if (operation.value.empty()) {
    out.integer(static_cast<std::int64_t>(size));
    return {};
  }
  const auto offset = static_cast<std::size_t>(operation.number);
  const std::size_t length = operation.value.size();
  if (offset > kValueBytesMax || !fits(std::max(size, offset + length), 0)) {
    out.failure(Failure::too_long);
    return {};
  }
  if (!live) {
    keys_.begin_string(*slot);
    slot->value.clear();
  }
  if (slot->value.size() < offset + length) {
    slot->value.resize(offset + length, '\0');
  }
  std::memcpy(slot->value.data() + offset, operation.value.data(), length);
  keys_.written(*slot, index_, live ? slot->deadline_ms : 0);
  out.integer(static_cast<std::int64_t>(slot->value.size()));
  return {};
}

base::Status Operations::get_remove(const Operation& operation, Writer& out) {
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool live = keys_.is_live(*slot);
  if (refuses_type(live, *slot, out)) {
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

// Zero is a time like others here, and has passed: stored deadlines are never zero.
void Operations::set_deadline(Slot& slot, std::int64_t deadline_ms) {
  if (deadline_ms == 0 || state_.expired(deadline_ms)) {
    keys_.remove(slot);
  } else {
    keys_.written(slot, index_, deadline_ms);
  }
}

bool may_change_deadline(std::uint32_t flags, std::int64_t old_ms, std::int64_t new_ms) {
  const auto has = [&](std::uint32_t flag) { return (flags & flag) != 0; };
  if (old_ms == 0) {
    return !has(codec::kExpireIfSome) && !has(codec::kExpireIfGreater);
  }
  return !has(codec::kExpireIfNone) && (!has(codec::kExpireIfGreater) || new_ms > old_ms) &&
         (!has(codec::kExpireIfLess) || new_ms < old_ms);
}

base::Status Operations::expire_at(const Operation& operation, Writer& out) {
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool stopped =
      !keys_.is_live(*slot) ||
      !may_change_deadline(operation.flags, slot->deadline_ms, operation.deadline_ms);
  if (!stopped) {
    set_deadline(*slot, operation.deadline_ms);
  }
  out.integer(stopped ? 0 : 1);
  return {};
}

base::Status Operations::persist(const Operation& operation, Writer& out) {
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool changes = keys_.is_live(*slot) && slot->deadline_ms != 0;
  if (changes) {
    keys_.written(*slot, index_, 0);
  }
  out.integer(changes ? 1 : 0);
  return {};
}

base::Status Operations::get_expire(const Operation& operation, Writer& out) {
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool live = keys_.is_live(*slot);
  if (refuses_type(live, *slot, out)) {
    return {};
  }
  if (!live) {
    out.nil();
    return {};
  }
  out.bytes(slot->value);
  if ((operation.flags & codec::kGetExpireSet) != 0) {
    set_deadline(*slot, operation.deadline_ms);
  } else if ((operation.flags & codec::kGetExpirePersist) != 0 && slot->deadline_ms != 0) {
    keys_.written(*slot, index_, 0);
  }
  return {};
}

void Operations::flush_keyspace(const Operation& operation, Writer& out) {
  if (state_.meta.extent.bounds().has_value()) {
    state_.remove_all_keys();
    state_.gates.note_emptied(operation.keyspace);
  } else {
    state_.keep_keyspaces();
    state_.keyspaces.flush(state_.shard, operation.keyspace, *state_.buffer.batch);
  }
  state_.note_removals();
  state_.awaited.note_all();  // consumers of its streams wait in vain
  state_.changes.note_all();
  out.ok();
}

void Operations::swap_keyspaces(const Operation& operation, Writer& out) {
  if (operation.keyspace != operation.keyspace2) {
    state_.keep_keyspaces();
    state_.keyspaces.swap(state_.shard, {operation.keyspace, operation.keyspace2}, index_.value(),
                          *state_.buffer.batch);
    state_.note_removals();
    state_.awaited.note_all();
    state_.changes.note_all();
  }
  out.ok();
}

base::Status Operations::remove_expired(const Operation& operation, Writer& out) {
  // What is staged will be done at the time when it was tried, and the key may have lived then.
  if (state_.claims.is_staged(operation.key)) {
    out.integer(0);
    return {};
  }
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool expired = slot->present && state_.expired(slot->end_ms);
  if (expired) {
    keys_.remove(*slot);
    ++state_.expired_keys;
  } else if (operation.number > 0) {
    OSTRAKA_TRY(collections_.remove_expired_fields(operation, index_));
  }
  out.integer(expired ? 1 : 0);
  return {};
}

}  // namespace ostraka::kv
