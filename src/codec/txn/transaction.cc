#include "codec/txn/transaction.h"

#include "base/hash.h"

#include <limits>
#include <utility>

namespace ostraka::codec {
namespace {

constexpr std::uint8_t kTxnMetaFormat = 1;

QualifiedKey read_qualified_key(base::Reader& in) {
  const std::uint64_t keyspace = in.varint();
  if (keyspace > std::numeric_limits<std::uint32_t>::max()) {
    in.mark_bad();
  }
  return {.keyspace = model::KeyspaceId(static_cast<std::uint32_t>(keyspace)),
          .key = std::string(in.bytes())};
}

}  // namespace

void append_qualified_key(std::string& list, model::KeyspaceId keyspace, base::ByteView key) {
  base::Writer writer(list);
  writer.varint(keyspace.value());
  writer.bytes(key);
}

base::Result<std::vector<QualifiedKey>> decode_qualified_keys(base::ByteView list) {
  std::vector<QualifiedKey> names;
  base::Reader in(list);
  while (in.remaining() > 0) {
    names.push_back(read_qualified_key(in));
  }
  if (!in.ok()) {
    return base::fail(base::ErrorCode::malformed, "a list of keys");
  }
  return names;
}

std::string encode_txn_meta(const TxnMeta& name) {
  std::string out;
  base::Writer writer(out);
  writer.u8(kTxnMetaFormat);
  writer.raw(name.id);
  writer.i64(name.expiry_ms);
  writer.u8(name.locks_shards ? 1 : 0);
  append_qualified_key(out, name.primary_key.keyspace, name.primary_key.key);
  for (const std::string& participant_key : name.participant_keys) {
    writer.bytes(participant_key);
  }
  return out;
}

base::Result<TxnMeta> decode_txn_meta(base::ByteView encoded) {
  base::Reader in(encoded);
  const std::uint8_t format = in.u8();
  TxnMeta name;
  name.id = in.raw(kTransactionIdBytes);
  name.expiry_ms = in.i64();
  name.locks_shards = in.u8() != 0;
  name.primary_key = read_qualified_key(in);
  while (!name.locks_shards && in.remaining() > 0) {
    name.participant_keys.emplace_back(in.bytes());
  }
  if (format != kTxnMetaFormat || !in.finished()) {
    return base::fail(base::ErrorCode::malformed, "the name of a transaction");
  }
  return name;
}

void write_lock_conflict(const LockConflict& refusal, ResultWriter& out) {
  std::string detail;
  base::Writer writer(detail);
  writer.varint(refusal.refusals);
  writer.varint(refusal.version);
  writer.u8(refusal.is_pipelined_successor ? 1 : 0);
  writer.raw(refusal.key);
  out.failure(Failure::locked, detail);
}

std::optional<LockConflict> read_lock_conflict(base::ByteView results) {
  const std::optional<ResultValue> failure = sole_failure(results);
  if (!failure.has_value() || failure->integer != static_cast<std::int64_t>(Failure::locked)) {
    return std::nullopt;
  }
  base::Reader in(failure->bytes);
  LockConflict refusal;
  refusal.refusals = in.varint();
  refusal.version = in.varint();
  refusal.is_pipelined_successor = in.u8() != 0;
  refusal.key = in.rest();
  return refusal;
}

std::uint64_t key_check_hash(const Operation& check, base::ByteView key) {
  return (check.flags & kCheckCount) != 0 ? 1 : base::hash64(key);
}

bool changes_locks(base::ByteView command) {
  Operation first;
  return CommandReader(command).next(first).value_or(false) &&
         (is_txn_step(first.code) || is_shard_operation(first.code)) && !is_read(first.code);
}

bool is_low_priority(base::ByteView command) {
  // With fewer than 128 operations this byte is the first op code, so plain commands need no
  // decoding.
  const auto code = static_cast<std::uint8_t>(command.size() > 2 ? command[2] : 0);
  if (code != std::to_underlying(OpCode::resolve) && code != std::to_underlying(OpCode::forget)) {
    return false;
  }
  Operation first;
  return CommandReader(command).next(first).value_or(false) &&
         (first.code == OpCode::forget ||
          (first.code == OpCode::resolve && (first.flags & kResolveDeferrable) != 0));
}

base::Result<std::vector<Operation>> operations_of(base::ByteView command) {
  std::vector<Operation> operations;
  CommandReader reader(command);
  operations.reserve(reader.operation_count());
  for (Operation operation;;) {
    OSTRAKA_ASSIGN(const bool more, reader.next(operation));
    if (!more) {
      return operations;
    }
    operations.push_back(operation);
  }
}

std::string command_of(std::span<const Operation> operations) {
  CommandBuilder builder;
  for (const Operation& operation : operations) {
    builder.add(operation);
  }
  return builder.take();
}

std::string with_first(const Operation& first, base::ByteView command) {
  CommandBuilder builder;
  builder.add(first);
  builder.add_all(command);
  return builder.take();
}

}  // namespace ostraka::codec
