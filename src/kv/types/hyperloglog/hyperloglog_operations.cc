#include "kv/types/hyperloglog/hyperloglog_operations.h"

#include "codec/types/collection.h"
#include "codec/types/hyperloglog.h"
#include "kv/apply/operations.h"

#include <array>
#include <cstdint>
#include <optional>

namespace ostraka::kv {

using codec::Failure;
using codec::OpCode;

namespace {

// Why a key is no HyperLogLog; nothing: it is one.
std::optional<Failure> refusal_of(std::uint8_t type, base::ByteView value) {
  if (type != 0) {
    return Failure::wrong_type;
  }
  return is_registers(value) ? std::nullopt : std::optional(Failure::no_registers);
}

bool are_marks(base::ByteView list) {
  codec::RegisterMarkReader reader(list);
  codec::RegisterMark mark;
  while (reader.next(mark)) {
  }
  return reader.is_good();
}

}  // namespace

bool RegisterOperations::has(OpCode code) {
  return code == OpCode::register_ranks || code == OpCode::raise_registers ||
         code == OpCode::merge_registers;
}

base::Status RegisterOperations::perform(const Operation& operation, model::LogIndex index,
                                         Writer& out) {
  index_ = index;
  if (operation.code == OpCode::register_ranks) {
    return count_ranks(operation, out);
  }
  return operation.code == OpCode::raise_registers ? raise(operation, out) : merge(operation, out);
}

base::Result<bool> RegisterOperations::unite(const Operation& operation, RegisterRanks& ranks,
                                             bool& dense, Writer& out) {
  codec::ListReader others(operation.value);
  base::ByteView key = operation.key;
  do {
    Live live;
    OSTRAKA_ASSIGN(const bool present, keys_.find(operation.keyspace, key, live));
    if (!present) {
      continue;
    }
    if (const auto refusal = refusal_of(live.type, live.value); refusal.has_value()) {
      out.failure(*refusal);
      return false;
    }
    if (!add_ranks(live.value, ranks)) {
      out.failure(Failure::damaged_registers);
      return false;
    }
    dense = dense || is_dense(live.value);
  } while (others.next(key));
  return true;
}

base::Status RegisterOperations::count_ranks(const Operation& operation, Writer& out) {
  RegisterRanks ranks{};
  bool dense = false;
  OSTRAKA_ASSIGN(const bool united, unite(operation, ranks, dense, out));
  if (!united) {
    return {};
  }
  std::array<std::int64_t, codec::kRegisterRanks> counts{};
  for (const std::uint8_t rank : ranks) {
    ++counts[rank];
  }
  out.array(codec::kRegisterRanks);
  for (const std::int64_t count : counts) {
    out.integer(count);
  }
  return {};
}

base::Status RegisterOperations::raise(const Operation& operation, Writer& out) {
  if (!are_marks(operation.value)) {
    out.failure(Failure::bad_arguments);
    return {};
  }
  if (!may_write(keys_.state(), kRegisterBytesMax)) {
    out.failure(Failure::too_long);
    return {};
  }
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool live = keys_.is_live(*slot);
  if (live) {
    if (const auto refusal = refusal_of(slot->type, slot->value); refusal.has_value()) {
      out.failure(*refusal);
      return {};
    }
  } else {
    keys_.begin_string(*slot);
    slot->value.clear();
    write_ranks({}, false, slot->value);
  }
  const std::optional<bool> raised = raise_ranks(slot->value, operation.value);
  if (!raised.has_value()) {
    out.failure(Failure::damaged_registers);
    return {};
  }
  const bool changes = *raised || !live;
  if (changes) {
    keys_.written(*slot, index_, live ? slot->deadline_ms : 0);
  }
  out.integer(changes ? 1 : 0);
  return {};
}

base::Status RegisterOperations::merge(const Operation& operation, Writer& out) {
  RegisterRanks ranks{};
  bool dense = false;
  OSTRAKA_ASSIGN(const bool united, unite(operation, ranks, dense, out));
  if (!united) {
    return {};
  }
  if (!may_write(keys_.state(), kRegisterBytesMax)) {
    out.failure(Failure::too_long);
    return {};
  }
  OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation.keyspace, operation.key));
  const bool live = keys_.is_live(*slot);
  if (!live) {
    keys_.begin_string(*slot);
    slot->value.clear();
  }
  write_ranks(ranks, dense, slot->value);
  keys_.written(*slot, index_, live ? slot->deadline_ms : 0);
  out.ok();
  return {};
}

}  // namespace ostraka::kv
