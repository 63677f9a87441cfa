#include "storage/kv/types/hyperloglog/hyperloglog_operations.h"

#include "codec/types/collection.h"
#include "codec/types/hyperloglog.h"
#include "storage/kv/apply/operations.h"
#include "storage/kv/change_log/recorder.h"
#include "storage/kv/types/string/string_form.h"

#include <array>
#include <cstdint>
#include <optional>

namespace ostraka::kv {

using codec::Failure;
using codec::OpCode;

namespace {

// The failure for a key that is not a HyperLogLog; none if the key is valid.
std::optional<Failure> rejection_of(std::uint8_t type, base::ByteView value) {
  if (type != 0) {  // a chunked string is longer than any HyperLogLog
    return is_string(type) ? Failure::not_hyperloglog : Failure::wrong_type;
  }
  return is_hyperloglog(value) ? std::nullopt : std::optional(Failure::not_hyperloglog);
}

bool are_hll_updates(base::ByteView list) {
  codec::HllUpdateReader reader(list);
  codec::HllUpdate mark;
  while (reader.next(mark)) {
  }
  return reader.is_good();
}

}  // namespace

bool HyperLogLogOperations::has(OpCode code) {
  return code == OpCode::hll_histogram || code == OpCode::hll_add || code == OpCode::hll_merge;
}

base::Status HyperLogLogOperations::perform(const Operation& operation, model::LogIndex index,
                                            Writer& out) {
  index_ = index;
  if (operation.code == OpCode::hll_histogram) {
    return rank_histogram(operation, out);
  }
  return operation.code == OpCode::hll_add ? raise(operation, out) : merge(operation, out);
}

base::Result<bool> HyperLogLogOperations::unite(const Operation& operation, HllRegisters& ranks,
                                                bool& dense, Writer& out) {
  codec::ListReader others(operation.value);
  base::ByteView key = operation.key;
  do {
    LiveRecord live;
    OSTRAKA_ASSIGN(const bool present, keys_.find(operation.keyspace, key, live));
    if (!present) {
      continue;
    }
    if (const auto refusal = rejection_of(live.type, live.value); refusal.has_value()) {
      out.failure(*refusal);
      return false;
    }
    if (!merge_hll_registers(live.value, ranks)) {
      out.failure(Failure::corrupt_hyperloglog);
      return false;
    }
    dense = dense || is_dense(live.value);
  } while (others.next(key));
  return true;
}

base::Status HyperLogLogOperations::rank_histogram(const Operation& operation, Writer& out) {
  HllRegisters ranks{};
  bool dense = false;
  OSTRAKA_ASSIGN(const bool united, unite(operation, ranks, dense, out));
  if (!united) {
    return {};
  }
  std::array<std::int64_t, codec::kHllRanks> counts{};
  for (const std::uint8_t rank : ranks) {
    ++counts[rank];
  }
  out.array(codec::kHllRanks);
  for (const std::int64_t count : counts) {
    out.integer(count);
  }
  return {};
}

base::Status HyperLogLogOperations::raise(const Operation& operation, Writer& out) {
  if (!are_hll_updates(operation.value)) {
    out.failure(Failure::bad_arguments);
    return {};
  }
  if (!may_write(keys_.state(), kHllBytesMax)) {
    out.failure(Failure::too_long);
    return {};
  }
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool live = keys_.is_live(*slot);
  if (live) {
    if (const auto refusal = rejection_of(slot->type, slot->value); refusal.has_value()) {
      out.failure(*refusal);
      return {};
    }
  }
  StringEdit edit(keys_.state(), *slot, 0);
  if (!live) {
    keys_.begin_string(*slot);
    slot->value.clear();
    write_hll_registers({}, false, slot->value);
  }
  const std::optional<bool> raised = apply_hll_updates(slot->value, operation.value);
  if (!raised.has_value()) {
    out.failure(Failure::corrupt_hyperloglog);
    return {};
  }
  const bool changes = *raised || !live;
  if (changes) {
    edit.finish();
    keys_.written(*slot, index_, live ? slot->expiry_ms : 0);
  }
  out.integer(changes ? 1 : 0);
  return {};
}

base::Status HyperLogLogOperations::merge(const Operation& operation, Writer& out) {
  HllRegisters ranks{};
  bool dense = false;
  OSTRAKA_ASSIGN(const bool united, unite(operation, ranks, dense, out));
  if (!united) {
    return {};
  }
  if (!may_write(keys_.state(), kHllBytesMax)) {
    out.failure(Failure::too_long);
    return {};
  }
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool live = keys_.is_live(*slot);
  StringEdit edit(keys_.state(), *slot, 0);
  if (!live) {
    keys_.begin_string(*slot);
    slot->value.clear();
  }
  write_hll_registers(ranks, dense, slot->value);
  edit.finish();
  keys_.written(*slot, index_, live ? slot->expiry_ms : 0);
  out.ok();
  return {};
}

}  // namespace ostraka::kv
