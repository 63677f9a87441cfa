#include "codec/txn/transaction.h"

#include "base/hash.h"

#include <limits>
#include <utility>

namespace ostraka::codec {
namespace {

constexpr std::uint8_t kNameFormat = 1;

KeyName read_key_name(base::Reader& in) {
  const std::uint64_t keyspace = in.varint();
  if (keyspace > std::numeric_limits<std::uint32_t>::max()) {
    in.mark_bad();
  }
  return {.keyspace = model::KeyspaceId(static_cast<std::uint32_t>(keyspace)),
          .key = std::string(in.bytes())};
}

}  // namespace

void append_key_name(std::string& list, model::KeyspaceId keyspace, base::ByteView key) {
  base::Writer writer(list);
  writer.varint(keyspace.value());
  writer.bytes(key);
}

base::Result<std::vector<KeyName>> decode_key_names(base::ByteView list) {
  std::vector<KeyName> names;
  base::Reader in(list);
  while (in.remaining() > 0) {
    names.push_back(read_key_name(in));
  }
  if (!in.ok()) {
    return base::fail(base::ErrorCode::malformed, "a list of keys");
  }
  return names;
}

std::string encode_name(const TransactionName& name) {
  std::string out;
  base::Writer writer(out);
  writer.u8(kNameFormat);
  writer.raw(name.id);
  writer.i64(name.deadline_ms);
  writer.u8(name.seals ? 1 : 0);
  append_key_name(out, name.anchor.keyspace, name.anchor.key);
  for (const std::string& witness : name.witnesses) {
    writer.bytes(witness);
  }
  return out;
}

base::Result<TransactionName> decode_name(base::ByteView encoded) {
  base::Reader in(encoded);
  const std::uint8_t format = in.u8();
  TransactionName name;
  name.id = in.raw(kTransactionIdBytes);
  name.deadline_ms = in.i64();
  name.seals = in.u8() != 0;
  name.anchor = read_key_name(in);
  while (!name.seals && in.remaining() > 0) {
    name.witnesses.emplace_back(in.bytes());
  }
  if (format != kNameFormat || !in.finished()) {
    return base::fail(base::ErrorCode::malformed, "the name of a transaction");
  }
  return name;
}

void write_refusal(const Refusal& refusal, ResultWriter& out) {
  std::string detail;
  base::Writer writer(detail);
  writer.varint(refusal.refusals);
  writer.varint(refusal.version);
  writer.u8(refusal.is_of_follower ? 1 : 0);
  writer.raw(refusal.key);
  out.failure(Failure::claimed, detail);
}

std::optional<Refusal> read_refusal(base::ByteView results) {
  const std::optional<ResultValue> failure = sole_failure(results);
  if (!failure.has_value() || failure->integer != static_cast<std::int64_t>(Failure::claimed)) {
    return std::nullopt;
  }
  base::Reader in(failure->bytes);
  Refusal refusal;
  refusal.refusals = in.varint();
  refusal.version = in.varint();
  refusal.is_of_follower = in.u8() != 0;
  refusal.key = in.rest();
  return refusal;
}

std::uint64_t weight_of_key(const Operation& check, base::ByteView key) {
  return (check.flags & kCheckCount) != 0 ? 1 : base::hash64(key);
}

bool changes_claims(base::ByteView command) {
  Operation first;
  return CommandReader(command).next(first).value_or(false) &&
         (is_step(first.code) || is_about_shard(first.code)) && !is_read(first.code);
}

bool is_unhurried(base::ByteView command) {
  // Of fewer than 128 operations that is the first code: plain commands are not decoded for this.
  const auto code = static_cast<std::uint8_t>(command.size() > 2 ? command[2] : 0);
  if (code != std::to_underlying(OpCode::release) && code != std::to_underlying(OpCode::forget)) {
    return false;
  }
  Operation first;
  return CommandReader(command).next(first).value_or(false) &&
         (first.code == OpCode::forget ||
          (first.code == OpCode::release && (first.flags & kReleaseUnhurried) != 0));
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
