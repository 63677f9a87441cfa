#include "routing/txn/buffer/keyspace_operations.h"

#include "codec/command/result_value.h"
#include "codec/command/scan_flags.h"
#include "model/shard.h"
#include "routing/txn/buffer/keyspace_scan.h"
#include "routing/txn/buffer/keyspace_swap.h"

#include <utility>

namespace ostraka::txn {

using codec::OpCode;

namespace {

// Buffered writes are merged only into a forward scan of names.
bool needs_stored_page(const codec::Operation& operation) {
  return operation.code == OpCode::scan_reverse ||
         (operation.code == OpCode::scan && (operation.flags & codec::kScanWithTypedValues) != 0);
}

void read_stored_page(TxnBuffer& buffer, const codec::Operation& scan, router::OnAnswer done) {
  buffer.read_ignoring_own_writes({scan}, [then = std::move(done)](const Answers& answers) mutable {
    answers.has_value() ? then(answers->front()) : then(std::unexpected(answers.error()));
  });
}

bool allows_keyspace_operation(const TxnBuffer& buffer, const codec::Operation& operation) {
  const TxnBuffer::TxnOptions& txn_options = buffer.txn_options();
  if (needs_stored_page(operation)) {
    return txn_options.snapshot != nullptr && buffer.written_in(operation.keyspace).empty();
  }
  if (operation.code == OpCode::flush_keyspace || operation.code == OpCode::swap_keyspaces) {
    return txn_options.may_lock_shards;
  }
  const bool scans =
      operation.code == OpCode::count || operation.code == OpCode::random_key ||
      (operation.code == OpCode::scan && (operation.flags & codec::kScanWithValues) == 0);
  // FCALL searches the function names. They are not sharded, so a range check covers them.
  return scans && (txn_options.snapshot != nullptr || txn_options.may_lock_shards ||
                   operation.keyspace == model::kFunctionKeyspace);
}

}  // namespace

void perform_on_keyspace(const std::shared_ptr<TxnBuffer>& buffer,
                         const codec::Operation& operation, router::OnAnswer done) {
  if (!allows_keyspace_operation(*buffer, operation)) {
    buffer->fail(
        {base::ErrorCode::unsupported, "this transaction has only keys that its commands name"});
  }
  buffer->lock_keyspaces(
      operation.keyspace, operation.keyspace2,
      [held = buffer, operation, then = std::move(done)](const base::Status& status) mutable {
        if (!status.has_value()) {
          then(std::unexpected(status.error()));
        } else if (operation.code == OpCode::swap_keyspaces) {
          swap_buffered(held, operation.keyspace, operation.keyspace2, std::move(then));
        } else if (needs_stored_page(operation)) {
          read_stored_page(*held, operation, std::move(then));
        } else if (operation.code != OpCode::flush_keyspace) {
          scan_buffered(held, operation, std::move(then));
        } else {
          held->flush_keyspace(operation.keyspace);
          then(std::string(1, static_cast<char>(codec::ValueKind::ok)));
        }
      });
}

}  // namespace ostraka::txn
