#include "routing/txn/locks/keyspace_flush.h"

#include "codec/command/result_value.h"
#include "codec/txn/steps.h"
#include "routing/txn/commit/committed_results.h"
#include "routing/txn/locks/shard_lock.h"
#include "routing/txn/waits.h"

#include <algorithm>
#include <utility>

namespace ostraka::txn {
namespace {

// The commit entry also flushes the keyspaces that are in the meta shard.
codec::CommandBuilder flush_commit_command(const codec::TxnMeta& name, const LockedShards& locked,
                                           const std::vector<codec::Operation>& flushes) {
  std::string shards;
  for (const codec::QualifiedKey& shard : locked.shards) {
    codec::append_qualified_key(shards, shard.keyspace, shard.key);
  }
  const std::string encoded_name = codec::encode_txn_meta(name);
  codec::CommitStep step{
      .keyspace = name.primary_key.keyspace, .name = encoded_name, .prepared_keys = shards};
  locked.timestamps.put_into(step);
  codec::CommandBuilder command;
  command.add(step.encode());
  for (const codec::Operation& flush : flushes) {
    if (!model::is_partitioned(flush.keyspace)) {
      command.add(flush);
    }
  }
  return command;
}

}  // namespace

bool only_flushes(const std::vector<codec::Operation>& operations) {
  const bool is_signed = operations.size() > 1 && operations.back().code == codec::OpCode::touch;
  return std::all_of(operations.begin(), operations.end() - (is_signed ? 1 : 0),
                     [](const codec::Operation& operation) {
                       return operation.code == codec::OpCode::flush_keyspace;
                     });
}

port::Task<router::Answer> flush_keyspaces(Coordinator* coordinator,
                                           std::shared_ptr<TxnAttempt> attempt,
                                           std::vector<codec::Operation> flushes) {
  const codec::TxnMeta name = make_shard_lock_meta(*coordinator, *attempt);
  ShardLockRequest request{.name = name, .keyspaces = {}, .deadline = attempt->deadline};
  for (const codec::Operation& flush : flushes) {
    if (flush.code == codec::OpCode::flush_keyspace && model::is_partitioned(flush.keyspace)) {
      request.keyspaces.insert(flush.keyspace);
    }
  }
  request.flushed = request.keyspaces;
  OSTRAKA_CO_ASSIGN(const LockedShards locked,
                    co_await lock_keyspaces(coordinator, attempt, std::move(request)));

  const router::Answer decision = co_await write_to_meta_shard(
      *coordinator, flush_commit_command(name, locked, flushes), attempt->deadline);
  if (!decision.has_value()) {
    if (base::certainty_of(decision.error().code) == base::Certainty::indefinite) {
      // The shards stay locked until recovery finds the outcome.
      co_return base::fail(base::ErrorCode::unknown_outcome, decision.error().context);
    }
    coordinator->resolve(name, locked.shards, {});
    co_return decision;
  }
  base::ByteView results = *decision;
  if (!is_accepted(results)) {
    coordinator->resolve(name, locked.shards, {});
    co_return std::unexpected(
        codec::mvcc_error_of(*decision).value_or(base::Error{base::ErrorCode::conflict, {}}));
  }
  ++coordinator->context.counters.transactions;

  // Replies only after the unlock; until then the shards would refuse the client's next commands.
  co_await port::completion([&](auto done) {
    coordinator->finish(name, locked.shards, take_commit_timestamp(results), std::move(done));
  });
  co_return std::string(flushes.size(), static_cast<char>(codec::ValueKind::ok));
}

}  // namespace ostraka::txn
