#include "storage/kv/types/hash/field_operations.h"

#include "base/hash.h"
#include "codec/types/field_expiry.h"
#include "storage/kv/apply/limits.h"
#include "storage/kv/keys/expiry.h"
#include "storage/kv/state/stored_keys.h"
#include "storage/kv/types/collection/collection_operations.h"

#include <algorithm>

namespace ostraka::kv {
namespace {

// The expiry that the operation sets; 0 means none, so earlier times are clamped to 1.
std::int64_t requested_field_expiry(const codec::Operation& operation, const ShardState& state) {
  constexpr std::int64_t kMax = codec::kFieldExpiryMax;
  if ((operation.flags & codec::kFieldSetsExpiry) == 0) {
    return 0;
  }
  const bool from_now = (operation.flags & codec::kFieldFromNow) != 0;
  const std::int64_t from =
      from_now ? std::min(state.meta.applied.log_time.as_milliseconds(), kMax) : 0;
  return std::clamp<std::int64_t>(from + std::clamp(operation.expiry_ms, -kMax, kMax), 1, kMax);
}

// The status that field_expire returns for an existing field.
std::int64_t field_expire_status(const codec::Operation& operation, std::int64_t old_ms,
                                 std::int64_t new_ms, const ShardState& state) {
  if (new_ms == 0) {
    return old_ms == 0 ? codec::kFieldHasNoExpiry : codec::kFieldIsChanged;
  }
  if (!may_change_expiry(operation.flags, old_ms, new_ms)) {
    return codec::kFieldIsUnchanged;
  }
  return state.expired(new_ms) ? codec::kFieldIsRemoved : codec::kFieldIsChanged;
}

// Whether the values of the named fields fit in one reply.
base::Result<bool> fits_in_reply(LiveMembers& hash, base::ByteView list) {
  std::size_t bytes = 0;
  codec::ListReader names(list);
  for (base::ByteView name; bytes <= kResultBytesMax && names.next(name);) {
    OSTRAKA_ASSIGN(const auto value, hash.find(name));
    bytes += value.has_value() ? value->size() : 0;
  }
  return bytes <= kResultBytesMax;
}

// The conditions of field_put.
base::Result<bool> may_put_fields(LiveMembers& hash, const codec::Operation& operation) {
  const std::uint32_t conditions = operation.flags & (codec::kSetIfAbsent | codec::kSetIfPresent);
  codec::ListReader items(operation.value);
  for (base::ByteView name, value; conditions != 0 && items.next(name) && items.next(value);) {
    OSTRAKA_ASSIGN(const auto old, hash.find(name));
    if ((conditions & (old.has_value() ? codec::kSetIfAbsent : codec::kSetIfPresent)) != 0) {
      return false;
    }
  }
  return true;
}

}  // namespace

base::Status FieldOperations::field_expiries(const Operation& operation, Writer& out) {
  LiveMembers hash(keys_, codec::DataType::hash);
  OSTRAKA_ASSIGN(const auto found, hash.open(operation.keyspace, operation.key));
  if (rejects_names(operation, 1, out) || !accepts_type(found, out)) {
    return {};
  }
  const std::int64_t unit = (operation.flags & codec::kFieldSeconds) != 0 ? 1000 : 1;
  const std::int64_t from = (operation.flags & codec::kFieldFromNow) != 0
                                ? keys_.state().log_time_of_read().as_milliseconds()
                                : 0;
  out.array(codec::count_items(operation.value));
  codec::ListReader names(operation.value);
  for (base::ByteView name; names.next(name);) {
    OSTRAKA_ASSIGN(const std::int64_t deadline, hash.expiry_of(name));
    if (found == Collection::Found::absent || keys_.state().expired(deadline)) {
      out.integer(codec::kFieldIsAbsent);
    } else if (deadline != 0) {
      out.integer((deadline - from + unit - 1) / unit);
    } else {
      OSTRAKA_ASSIGN(const auto value, hash.find(name));
      out.integer(value.has_value() ? codec::kFieldHasNoExpiry : codec::kFieldIsAbsent);
    }
  }
  return {};
}

base::Status FieldOperations::field_expire(const Operation& operation, model::LogIndex index,
                                           Writer& out) {
  LiveMembers hash(keys_, codec::DataType::hash);
  OSTRAKA_ASSIGN(const auto found, hash.edit(operation.keyspace, operation.key));
  if (rejects_names(operation, 1, out) || !accepts_type(found, out)) {
    return {};
  }
  const bool returns_values = (operation.flags & codec::kFieldValues) != 0;
  if (returns_values) {  // checked first, because a failed operation must have no effect
    OSTRAKA_ASSIGN(const bool fit, fits_in_reply(hash, operation.value));
    if (!fit) {
      out.failure(codec::Failure::too_many_elements);
      return {};
    }
  }
  const std::int64_t deadline = requested_field_expiry(operation, keys_.state());
  out.array(codec::count_items(operation.value));
  codec::ListReader names(operation.value);
  for (base::ByteView name; names.next(name);) {
    OSTRAKA_ASSIGN(const std::int64_t old, hash.expiry_of(name));
    OSTRAKA_ASSIGN(const auto value, hash.find(name));
    if (!value.has_value()) {
      returns_values ? out.nil() : out.integer(codec::kFieldIsAbsent);
      continue;
    }
    const std::int64_t verdict = field_expire_status(operation, old, deadline, keys_.state());
    returns_values ? out.bytes(*value) : out.integer(verdict);
    if (verdict == codec::kFieldIsChanged || verdict == codec::kFieldIsRemoved) {
      OSTRAKA_TRY(hash.set_expiry(name, old, deadline));
    }
  }
  return hash.commit(index);
}

base::Status FieldOperations::field_put(const Operation& operation, model::LogIndex index,
                                        Writer& out) {
  constexpr std::size_t kExpiryBytes = 8;
  const bool each_its_own = !operation.key2.empty();
  if (each_its_own &&
      operation.key2.size() != codec::count_items(operation.value) / 2 * kExpiryBytes) {
    out.failure(codec::Failure::bad_arguments);
    return {};
  }
  LiveMembers hash(keys_, codec::DataType::hash);
  OSTRAKA_ASSIGN(const auto found, hash.edit(operation.keyspace, operation.key));
  if (rejects_names(operation, 2, out) || !accepts_type(found, out)) {
    return {};
  }
  OSTRAKA_ASSIGN(const bool may, may_put_fields(hash, operation));
  const bool keeps = (operation.flags & codec::kSetKeepTtl) != 0;
  std::int64_t deadline = requested_field_expiry(operation, keys_.state());
  base::Reader expiries(operation.key2);
  codec::ListReader items(operation.value);
  for (base::ByteView name, value; may && items.next(name) && items.next(value);) {
    if (each_its_own) {
      deadline = std::clamp<std::int64_t>(expiries.i64(), 0, codec::kFieldExpiryMax);
    }
    using ExpiryUpdate = LiveMembers::ExpiryUpdate;
    OSTRAKA_TRY(
        hash.put(name, value, keeps && deadline == 0 ? ExpiryUpdate::kept : ExpiryUpdate::dropped));
    if (deadline != 0) {
      OSTRAKA_TRY(hash.set_expiry(name, 0, deadline));
    }
  }
  out.integer(may ? 1 : 0);
  return hash.commit(index);
}

base::Status FieldOperations::remove_expired_fields(const Operation& operation,
                                                    model::LogIndex index) {
  LiveMembers hash(keys_, codec::DataType::hash);
  OSTRAKA_TRY(hash.edit(operation.keyspace, operation.key));
  OSTRAKA_TRY(
      hash.remove_expired(std::min(static_cast<std::uint64_t>(operation.number), kElementsMax)));
  return hash.commit(index);
}

// Between two writes, fields can only expire, so their number identifies the state.
base::Result<std::uint64_t> FieldOperations::version_of_hash(const Operation& operation,
                                                             std::uint64_t written) {
  constexpr std::uint64_t kAboveAllIndices = std::uint64_t{1} << 62;
  LiveMembers hash(keys_, codec::DataType::hash);
  OSTRAKA_TRY(hash.open(operation.keyspace, operation.key));
  if (!hash.has_expiries()) {
    return written;
  }
  OSTRAKA_ASSIGN(const std::uint64_t size, hash.size());
  if (size == hash.stored().size()) {
    return written;
  }
  std::string both;
  append_u64(both, written);
  append_u64(both, size);
  return kAboveAllIndices + base::hash64(both) % kAboveAllIndices;
}

}  // namespace ostraka::kv
