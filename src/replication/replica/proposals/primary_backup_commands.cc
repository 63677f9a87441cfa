#include "replication/replica/proposals/primary_backup_commands.h"

#include "codec/command/operation.h"
#include "codec/command/script_stop.h"
#include "codec/log/entry.h"
#include "codec/txn/transaction.h"

namespace ostraka::replica {
namespace {

// `follows` only preserves a connection's order.
bool is_of_transactions(codec::OpCode code) {
  return (codec::is_txn_step(code) && code != codec::OpCode::follows) ||
         codec::is_shard_operation(code) || code == codec::OpCode::as_of;
}

template <typename Is>
bool has_operation(base::ByteView command, Is is) {
  codec::CommandReader reader(command);
  for (codec::Operation operation;;) {
    const base::Result<bool> more = reader.next(operation);
    if (!more.has_value() || !*more || is(operation.code)) {
      return more.value_or(true);
    }
  }
}

}  // namespace

bool needs_synchronous_replication(base::ByteView entry) {
  codec::EntryReader reader(entry);
  const base::Result<codec::EntryHeader> header = reader.header();
  if (!header.has_value() || header->type != codec::EntryType::commands) {
    return !header.has_value() || (header->type != codec::EntryType::register_session &&
                                   header->type != codec::EntryType::advance_time &&
                                   header->type != codec::EntryType::consistency_check);
  }
  for (base::ByteView command;;) {
    const base::Result<bool> more = reader.next(command);
    if (!more.has_value() || !*more || has_operation(command, is_of_transactions)) {
      return more.value_or(true);
    }
  }
}

bool needs_leader(base::ByteView command) {
  return codec::is_script_stop(command) || has_operation(command, [](codec::OpCode code) {
           return is_of_transactions(code) || code == codec::OpCode::log_time;
         });
}

}  // namespace ostraka::replica
