#include "codec/txn/steps.h"

namespace ostraka::codec {

void write_status_reply(const StatusReply& reply, ResultWriter& out) {
  switch (reply.status) {
    case TxnStatus::prepared:
      out.integer(-reply.timestamp);
      break;
    case TxnStatus::committed:
      out.integer(reply.timestamp);
      break;
    case TxnStatus::aborted:
      out.integer(0);
      break;
  }
}

std::optional<StatusReply> read_status_reply(base::ByteView result) {
  ResultValue value;
  if (!ResultReader(result).take(value) || value.kind != ValueKind::integer) {
    return std::nullopt;
  }
  if (value.integer < 0) {
    return StatusReply{.status = TxnStatus::prepared, .timestamp = -value.integer};
  }
  return StatusReply{.status = value.integer > 0 ? TxnStatus::committed : TxnStatus::aborted,
                     .timestamp = value.integer};
}

void write_shard_lock_reply(const ShardLockReply& reply, ResultWriter& out) {
  out.array(4);
  out.bytes(reply.lower);
  out.bytes(reply.upper);
  out.integer(reply.is_drained ? 1 : 0);
  out.integer(reply.locked_at.encode());
}

std::optional<ShardLockReply> read_shard_lock_reply(base::ByteView result) {
  ResultReader reader(result);
  ResultValue array;
  ResultValue lower;
  ResultValue upper;
  ResultValue drained;
  ResultValue locked_at;
  if (!reader.take(array) || !reader.take(lower) || !reader.take(upper) || !reader.take(drained) ||
      !reader.take(locked_at)) {
    return std::nullopt;
  }
  return ShardLockReply{.lower = lower.bytes,
                        .upper = upper.bytes,
                        .is_drained = drained.integer == 1,
                        .locked_at = PrepareTimestamp::decode(locked_at.integer)};
}

}  // namespace ostraka::codec
