#include "storage/kv/standby/admission.h"

#include "base/planted_bug.h"
#include "codec/command/fence_error.h"
#include "codec/txn/read_steps.h"
#include "codec/txn/steps.h"
#include "codec/txn/transaction.h"
#include "codec/types/stream.h"

#include <algorithm>

namespace ostraka::kv {
namespace {

enum class ClientAccess : std::uint8_t { none, read, write };

// A blocking command must not wait for data that it may not take.
bool precedes_blocking_write(const codec::Operation& read) {
  return (read.code == codec::OpCode::element_count && read.number2 == codec::kCountBeforePop) ||
         (read.code == codec::OpCode::stream_peek && (read.flags & codec::kStreamOfGroup) != 0);
}

// An operation that is not named here is refused, so a new op code cannot write to a standby.
ClientAccess client_access_of(const codec::Operation& operation) {
  using codec::OpCode;
  const OpCode code = operation.code;
  if (!is_client_keyspace(operation.keyspace) && !is_client_keyspace(operation.keyspace2)) {
    return ClientAccess::none;
  }
  if (code == OpCode::shard_lock) {
    const bool begins_flush = !codec::UnlockShardStep::matches(operation) &&
                              codec::LockShardStep::decode(operation).flushes;
    return begins_flush ? ClientAccess::write : ClientAccess::none;
  }
  if (code == OpCode::lock && (operation.flags & codec::kLockHeldByClient) != 0) {
    return ClientAccess::write;
  }
  if (code == OpCode::view || code == OpCode::mvcc_rows || codec::is_read_set_check(code)) {
    return ClientAccess::read;
  }
  // The operations that a prepare or commit step carries are judged individually. A resolve step
  // must pass, because its transaction is already decided.
  if (codec::has_no_key(code) || codec::is_txn_step(code) || codec::is_shard_operation(code) ||
      code == OpCode::apply_changes ||
      (code == OpCode::remove_expired && planted(base::PlantedBug::standby_expires_keys))) {
    return ClientAccess::none;
  }
  return codec::is_read(code) && !precedes_blocking_write(operation) ? ClientAccess::read
                                                                     : ClientAccess::write;
}

// A transaction learns at its first write, instead of at its commit, that it cannot write.
bool previews_client_write(const codec::Operation& operation) {
  if (operation.code != codec::OpCode::view) {
    return false;
  }
  const auto inner = codec::operations_of(codec::ViewStep::decode(operation).command);
  return inner.has_value() && std::ranges::any_of(*inner, [](const codec::Operation& each) {
           return client_access_of(each) == ClientAccess::write;
         });
}

}  // namespace

std::optional<codec::Failure> standby_refusal(codec::StandbyMode mode,
                                              const codec::Operation& operation) {
  if (mode == codec::StandbyMode::open) {
    return std::nullopt;
  }
  const ClientAccess access = client_access_of(operation);
  if (access == ClientAccess::write || previews_client_write(operation)) {
    return codec::Failure::read_only;
  }
  if (access == ClientAccess::read && mode == codec::StandbyMode::loading) {
    return codec::Failure::loading;
  }
  return std::nullopt;
}

}  // namespace ostraka::kv
