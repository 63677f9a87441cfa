#include "codec/etcd/command.h"

#include "codec/command/etcd_flags.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/etcd/protobuf.h"

namespace ostraka::etcd {
namespace {

constexpr std::uint8_t kCommandVersion = 1;
constexpr std::uint8_t kInternalCaller = 1;
// The version, the kind, the flags and three varints.
constexpr std::size_t kMaxFixedBytes = 3 + (3 * 10);

// The shard refused the command before the store saw it, so the command had no effect.
std::unexpected<base::Error> refusal(const codec::ResultValue& value) {
  if (value.integer == static_cast<std::int64_t>(codec::Failure::wrong_shard)) {
    return base::fail(base::ErrorCode::stale_epoch, "the shard does not hold the keyspace");
  }
  return base::fail(base::ErrorCode::invalid_argument,
                    "the shard refused an etcd command: failure " + std::to_string(value.integer));
}

// Whether an encoded TxnRequest, or one of its RequestOps, has a put or is not well-formed. It does
// not decode the message, because it runs for every transaction. All fields of both messages are
// submessages.
bool may_put(base::ByteView message, int depth) {
  constexpr std::uint64_t kLengthDelimited = 2;
  constexpr std::uint64_t kCompareField = 1;  // of TxnRequest
  constexpr std::uint64_t kPutField = 2;      // of RequestOp
  constexpr std::uint64_t kTxnField = 4;      // of RequestOp
  const bool is_txn = depth % 2 == 0;
  for (base::Reader in(message); !in.finished();) {
    const std::uint64_t tag = in.varint();
    const std::uint64_t field = tag >> 3;
    const base::ByteView inner = in.bytes();
    if (!in.ok() || (tag & 7) != kLengthDelimited || depth > kMaxDepth ||
        (!is_txn && field == kPutField)) {
      return true;
    }
    if ((is_txn ? field != kCompareField : field == kTxnField) && may_put(inner, depth + 1)) {
      return true;
    }
  }
  return false;
}

// On a full disk, clients must be able to free space, and leases must neither end for lack of
// renewals nor live for ever.
bool only_removes(const Command& command) {
  const CommandKind kind = command.kind;
  return kind == CommandKind::delete_range || kind == CommandKind::compact ||
         kind == CommandKind::lease_revoke || kind == CommandKind::lease_keep_alive ||
         kind == CommandKind::tick || kind == CommandKind::configure ||
         (kind == CommandKind::txn && !may_put(command.request, 0));
}

}  // namespace

void add_command(codec::CommandBuilder& builder, model::KeyspaceId keyspace,
                 const Command& command) {
  std::string value;
  value.reserve(kMaxFixedBytes + command.caller.user.size() + command.caller.token_proof.size() +
                command.request.size());
  base::Writer out(value);
  out.u8(kCommandVersion);
  out.u8(static_cast<std::uint8_t>(command.kind));
  out.u8(command.caller.is_internal ? kInternalCaller : 0);
  out.bytes(command.caller.user);
  out.varint(command.caller.login_revision);
  if (command.caller.login_revision != 0) out.bytes(command.caller.token_proof);
  out.raw(command.request);

  builder.add({.code = is_read(command.kind) ? codec::OpCode::etcd_read : codec::OpCode::etcd_write,
               .keyspace = keyspace,
               .flags = only_removes(command) ? codec::kEtcdOnlyRemoves : 0,
               .value = value});
}

std::string encode_shard_command(model::KeyspaceId keyspace, const Command& command) {
  codec::CommandBuilder builder;
  add_command(builder, keyspace, command);
  return builder.take();
}

base::Result<Command> decode_command(base::ByteView value) {
  base::Reader in(value);
  const std::uint8_t version = in.u8();
  if (in.ok() && version != kCommandVersion) {
    return base::fail(base::ErrorCode::format_unknown, "the version of an etcd command");
  }
  const std::uint8_t kind = in.u8();
  if (kind == 0) return base::fail(base::ErrorCode::malformed, "an etcd command without a kind");
  Command command{.kind = static_cast<CommandKind>(kind)};
  const std::uint8_t flags = in.u8();
  command.caller.is_internal = (flags & kInternalCaller) != 0;
  command.caller.user = in.bytes();
  command.caller.login_revision = in.varint();
  if (command.caller.login_revision != 0) command.caller.token_proof = in.bytes();
  command.request = in.rest();
  if (!in.ok()) return base::fail(base::ErrorCode::malformed, "an etcd command");
  if (flags > kInternalCaller) {
    return base::fail(base::ErrorCode::format_unknown, "the flags of an etcd command");
  }
  return command;
}

std::string encode_reply(const Reply& reply) {
  std::string out;
  out.reserve(1 + reply.body.size());
  out.push_back(static_cast<char>(reply.error));
  out.append(reply.body);
  return out;
}

base::Result<Reply> decode_shard_results(base::ByteView results) {
  codec::ResultReader in(results);
  codec::ResultValue value;
  const bool is_single = in.take(value) && in.remaining() == 0;
  if (is_single && value.kind == codec::ValueKind::failure) return refusal(value);
  if (!is_single || value.kind != codec::ValueKind::bytes || value.bytes.empty()) {
    return base::fail(base::ErrorCode::malformed, "the reply to an etcd command");
  }
  const std::optional<Error> error = error_from(static_cast<std::uint8_t>(value.bytes.front()));
  if (!error.has_value()) {
    return base::fail(base::ErrorCode::malformed, "an unknown error of an etcd command");
  }
  return Reply{.error = *error, .body = value.bytes.substr(1)};
}

}  // namespace ostraka::etcd
