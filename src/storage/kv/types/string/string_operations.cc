#include "storage/kv/types/string/string_operations.h"

#include "codec/types/long_string.h"
#include "storage/kv/apply/limits.h"
#include "storage/kv/change_log/recorder.h"
#include "storage/kv/keys/expiry.h"
#include "storage/kv/types/string/number.h"
#include "storage/kv/types/string/string_writer.h"

#include <algorithm>
#include <string>
#include <utility>

namespace ostraka::kv {

using codec::Failure;
using codec::OpCode;

namespace {

// Writes wrong_type and returns true if the key holds another type.
bool rejects_type(bool live, const Slot& slot, codec::ResultWriter& out) {
  const bool refuses = live && !is_string(slot.type);
  if (refuses) {
    out.failure(Failure::wrong_type);
  }
  return refuses;
}

// Writes a part of a string. Returns false and writes the failure if the part is too long.
base::Result<bool> answer_bytes(const StoredString& string, ByteRange range,
                                codec::ResultWriter& out) {
  if (string.is_chunked() && range.end - range.begin > codec::kWholeStringBytesMax) {
    out.failure(Failure::string_too_large);
    return false;
  }
  std::string storage;
  OSTRAKA_ASSIGN(const base::ByteView bytes, string.read(range, storage));
  out.bytes(bytes);
  return true;
}

// As answer_bytes(), for the whole string of a live slot.
base::Result<bool> answer_old_string(ShardState& state, const Slot& slot,
                                     codec::ResultWriter& out) {
  OSTRAKA_ASSIGN(const StoredString string, StoredString::open(state, slot));
  return answer_bytes(string, {0, string.size()}, out);
}

}  // namespace

base::Status StringOperations::look_up(const Operation& operation, Writer& out) {
  LiveRecord live;
  OSTRAKA_ASSIGN(const bool present, keys_.find(operation.keyspace, operation.key, live));
  if (present && live.type != 0) [[unlikely]] {
    return look_up_other_form(operation, live, out);
  }
  if (operation.code == OpCode::get) {
    present ? out.bytes(live.value) : out.nil();
  } else {
    out.integer(present ? static_cast<std::int64_t>(live.value.size()) : 0);
  }
  return {};
}

base::Status StringOperations::look_up_other_form(const Operation& operation,
                                                  const LiveRecord& live, Writer& out) {
  if (!is_string(live.type)) {
    out.failure(Failure::wrong_type);
    return {};
  }
  OSTRAKA_ASSIGN(const StoredString string, StoredString::open(state_, operation.keyspace, live));
  if (operation.code != OpCode::get) {
    out.integer(static_cast<std::int64_t>(string.size()));
  } else if (string.size() > codec::kWholeStringBytesMax) {
    codec::write_long_string({.length = string.size(), .identity = std::string(live.value)}, out);
  } else {
    OSTRAKA_TRY(answer_bytes(string, {0, string.size()}, out));
  }
  return {};
}

// Indexes are inclusive, negative indexes count from the end, and the range is clamped.
base::Status StringOperations::get_range(const Operation& operation, Writer& out) {
  OSTRAKA_ASSIGN(const FoundString found, find_string(keys_, operation.keyspace, operation.key));
  if (found.has_other_type) {
    out.failure(Failure::wrong_type);
    return {};
  }
  const auto size = static_cast<std::int64_t>(found.string.size());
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
  OSTRAKA_TRY(answer_bytes(
      found.string, {static_cast<std::uint64_t>(start), static_cast<std::uint64_t>(end) + 1}, out));
  return {};
}

base::Status StringOperations::set(const Operation& operation, model::LogIndex index, Writer& out) {
  if (operation.value.size() > kValueBytesMax) {
    out.failure(Failure::too_long);
    return {};
  }
  // A long value probably replaces a chunked string. A blind write would leave its rows on disk
  // until the next sweep for garbage.
  if (operation.flags != 0 || operation.value.size() > kWrittenPlainBytesMax) {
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
  bool is_answered = true;
  if ((operation.flags & codec::kSetGet) == 0) {
    stopped ? out.nil() : out.ok();
  } else if (live) {
    OSTRAKA_ASSIGN(is_answered, answer_old_string(state_, *slot, out));
  } else {
    out.nil();
  }
  if (stopped || !is_answered) {
    return {};
  }
  const bool keep = (operation.flags & codec::kSetKeepTtl) != 0;
  const std::int64_t kept = live ? slot->expiry_ms : 0;
  KeyRecorder(state_, *slot).put(operation.value, keep ? kept : operation.expiry_ms);
  assign_string(keys_, *slot, operation.value);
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
  if (!old.has_value() || (live && slot->type == kChunkedStringType)) {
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
  if (rejects_type(keys_.is_live(*slot), *slot, out)) {
    return {};
  }
  StringWriter string(keys_, *slot);
  OSTRAKA_TRY(string.open());
  const std::uint64_t offset = string.size();
  const std::uint64_t size = offset + operation.value.size();
  const bool exceeds_limit = operation.number > 0 && std::cmp_greater(size, operation.number);
  if (exceeds_limit ||
      !string.reserve({.size = size, .writes = 1, .bytes = operation.value.size()})) {
    out.failure(Failure::too_long);
    return {};
  }
  OSTRAKA_TRY(string.write(offset, operation.value));
  out.integer(static_cast<std::int64_t>(size));
  return string.commit(index);
}

base::Status StringOperations::set_range(const Operation& operation, model::LogIndex index,
                                         Writer& out) {
  if (operation.number < 0) {
    out.failure(Failure::offset_out_of_range);
    return {};
  }
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  if (rejects_type(keys_.is_live(*slot), *slot, out)) {
    return {};
  }
  StringWriter string(keys_, *slot);
  OSTRAKA_TRY(string.open());
  if (operation.value.empty()) {
    out.integer(static_cast<std::int64_t>(string.size()));
    return {};
  }
  const auto offset = static_cast<std::uint64_t>(operation.number);
  const std::size_t length = operation.value.size();
  if (!string.reserve({.size = offset + length, .writes = 1, .bytes = length})) {
    out.failure(Failure::too_long);
    return {};
  }
  OSTRAKA_TRY(string.write(offset, operation.value));
  out.integer(static_cast<std::int64_t>(string.size()));
  return string.commit(index);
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
  OSTRAKA_ASSIGN(const bool is_answered, answer_old_string(state_, *slot, out));
  if (is_answered) {
    keys_.remove(*slot);
  }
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
  OSTRAKA_ASSIGN(const bool is_answered, answer_old_string(state_, *slot, out));
  if (!is_answered) {
    return {};
  }
  if ((operation.flags & codec::kGetExpireSet) != 0) {
    set_key_expiry(keys_, *slot, operation.expiry_ms, index);
  } else if ((operation.flags & codec::kGetExpirePersist) != 0 && slot->expiry_ms != 0) {
    KeyRecorder(state_, *slot).set_expiry(0);
    keys_.written(*slot, index, 0);
  }
  return {};
}

}  // namespace ostraka::kv
