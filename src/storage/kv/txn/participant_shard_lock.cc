// Shard locks: a transaction's exclusive lock on an entire shard, as used by FLUSHDB and by scans
// in transactions.
#include "base/assert.h"
#include "storage/kv/multi_leader/admission.h"
#include "storage/kv/txn/participant.h"

#include <algorithm>
#include <string>
#include <vector>

namespace ostraka::kv {

// Existing write intents are still resolved, but no other transaction may prepare. The lock
// holder's position in the serial order is known only once the shard is drained.
base::Status TxnParticipant::shard_lock(Command command, model::LogIndex version, Writer& out) {
  const auto step = codec::LockShardStep::decode(command.front());
  const auto name = codec::decode_txn_meta(step.name);
  const std::optional<KeyLock>& present = state_.locks.shard_lock();
  const bool is_own = present.has_value() && present->name.view() == step.name;
  if (!name.has_value()) {
    out.failure(codec::Failure::bad_arguments);
    return {};
  }
  if (codec::UnlockShardStep::matches(command.front())) {
    const auto unlock = codec::UnlockShardStep::decode(command.front());
    OSTRAKA_TRY(is_own ? end_shard_lock(unlock, name->id, version) : base::Status());
    for (std::size_t i = 0; i < command.size(); ++i) {
      is_own ? out.ok() : out.nil();
    }
    return {};
  }
  if (step.flushes && state_.meta.extent.is_multi_leader()) {
    out.failure(codec::Failure::not_mergeable,
                multi_leader_refusal({.code = codec::OpCode::flush_keyspace}));
    return {};
  }
  if (present.has_value() && !is_own) {
    codec::write_lock_conflict(plain_.lock_conflict_for(base::ByteView()), out);
    return {};
  }
  KeyLock own = present.value_or(KeyLock{.id = LockOwnerId(name->id),
                                         .heartbeat_ms = now_ms(),
                                         .name = base::Buffer::copy(step.name),
                                         .timestamp = state_.mvcc.now()});
  const Operation flush{.code = codec::OpCode::flush_keyspace, .keyspace = step.keyspace};
  own.writes = step.flushes ? codec::command_of({&flush, 1}) : "";
  state_.locks.set_shard_lock(*state_.buffer.batch, std::move(own));
  const bool is_drained = std::ranges::none_of(state_.locks.queues().all(), [](const auto& row) {
    return row->value.front().is_prepared();
  });
  for (std::size_t i = 0; i < command.size(); ++i) {
    codec::write_shard_lock_reply({.lower = state_.meta.extent.bounds()->lower,
                                   .upper = state_.meta.extent.bounds()->upper,
                                   .is_drained = is_drained,
                                   .locked_at = prepare_timestamp()},
                                  out);
  }
  return {};
}

base::Status TxnParticipant::end_shard_lock(const codec::UnlockShardStep& step, base::ByteView id,
                                            model::LogIndex version) {
  OSTRAKA_ASSERT(state_.locks.shard_lock().has_value(), "only a locked shard is unlocked");
  const bool empties = !state_.locks.shard_lock()->writes.empty();
  state_.locks.set_shard_lock(*state_.buffer.batch, std::nullopt);
  state_.awaited.note_all();
  if (!step.resolution.commits) {
    // A backup's timestamp, which a new leader may have skipped.
    state_.lineage.include(MvccState::bounded(step.resolution.timestamp));
    state_.mvcc.reach(MvccState::bounded(step.resolution.timestamp) + 1);
  } else {
    write_at(step.resolution.timestamp);
    const Operation flush{.code = codec::OpCode::flush_keyspace, .keyspace = step.keyspace};
    std::string result;
    Writer dropped(result);
    OSTRAKA_TRY(empties ? operations_.perform_all({&flush, 1}, version, dropped) : base::Status());
  }
  state_.write_at(state_.mvcc.now());
  std::vector<std::string> prepared;
  for (const auto* const row : state_.locks.queues().sorted()) {
    if (row->value.front().id == id) {
      prepared.push_back(row->key);
    }
  }
  const codec::Resolution resolution{.commits = step.resolution.commits,
                                     .timestamp = step.resolution.timestamp};
  for (const std::string& key : prepared) {
    OSTRAKA_TRY(resolve({.key = key, .id = id, .resolution = resolution}, version));
  }
  return {};
}

}  // namespace ostraka::kv
