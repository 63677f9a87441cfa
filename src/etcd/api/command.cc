#include "etcd/api/command.h"

#include "codec/command/operation.h"
#include "codec/command/result_value.h"

namespace ostraka::etcd {
namespace {

constexpr std::uint8_t kCommandVersion = 1;
constexpr std::uint8_t kInternalCaller = 1;
// The version, the kind, the flags and two varints.
constexpr std::size_t kMaxFixedBytes = 3 + (2 * 10);

// The shard refused the command before the store saw it, so the command had no effect.
std::unexpected<base::Error> refusal(const codec::ResultValue& value) {
  if (value.integer == static_cast<std::int64_t>(codec::Failure::wrong_shard)) {
    return base::fail(base::ErrorCode::stale_epoch, "the shard does not hold the keyspace");
  }
  return base::fail(base::ErrorCode::invalid_argument,
                    "the shard refused an etcd command: failure " + std::to_string(value.integer));
}

}  // namespace

std::string encode_shard_command(model::KeyspaceId keyspace, const Command& command) {
  std::string value;
  value.reserve(kMaxFixedBytes + command.caller.user.size() + command.request.size());
  base::Writer out(value);
  out.u8(kCommandVersion);
  out.u8(static_cast<std::uint8_t>(command.kind));
  out.u8(command.caller.is_internal ? kInternalCaller : 0);
  out.bytes(command.caller.user);
  out.varint(command.caller.login_revision);
  out.raw(command.request);

  codec::CommandBuilder builder;
  builder.add({.code = is_read(command.kind) ? codec::OpCode::etcd_read : codec::OpCode::etcd_write,
               .keyspace = keyspace,
               .value = value});
  return builder.take();
}

base::Result<Command> decode_command(base::ByteView value) {
  base::Reader in(value);
  const std::uint8_t version = in.u8();
  if (in.ok() && version != kCommandVersion) {
    return base::fail(base::ErrorCode::format_unknown, "the version of an etcd command");
  }
  Command command{.kind = static_cast<CommandKind>(in.u8())};
  const std::uint8_t flags = in.u8();
  command.caller.is_internal = (flags & kInternalCaller) != 0;
  command.caller.user = in.bytes();
  command.caller.login_revision = in.varint();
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
