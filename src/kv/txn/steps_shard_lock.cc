// Seals: a transaction that has a whole shard to itself.
#include "base/assert.h"
#include "kv/txn/steps.h"

#include <algorithm>
#include <string>
#include <vector>

namespace ostraka::kv {

// What is staged goes on to its end, and nothing of others is: only then is it clear what the
// transaction comes behind.
base::Status Steps::seal(Command command, model::LogIndex version, Writer& out) {
  const auto step = codec::LockShardStep::decode(command.front());
  const auto name = codec::decode_name(step.name);
  const std::optional<KeyClaim>& present = state_.claims.seal();
  const bool is_own = present.has_value() && present->name.view() == step.name;
  if (!name.has_value()) {
    out.failure(codec::Failure::bad_arguments);
    return {};
  }
  if (codec::UnlockShardStep::matches(command.front())) {
    const auto unlock = codec::UnlockShardStep::decode(command.front());
    OSTRAKA_TRY(is_own ? end_seal(unlock, name->id, version) : base::Status());
    for (std::size_t i = 0; i < command.size(); ++i) {
      is_own ? out.ok() : out.nil();
    }
    return {};
  }
  if (present.has_value() && !is_own) {
    codec::write_refusal(plain_.refusal_for(base::ByteView()), out);
    return {};
  }
  KeyClaim own = present.value_or(KeyClaim{.id = ClaimId(name->id),
                                           .heard_ms = now_ms(),
                                           .name = base::Buffer::copy(step.name),
                                           .moment = state_.past.now()});
  const Operation flush{.code = codec::OpCode::flush_keyspace, .keyspace = step.keyspace};
  own.writes = step.flushes ? codec::command_of({&flush, 1}) : "";
  state_.claims.set_seal(*state_.buffer.batch, std::move(own));
  const bool is_drained = std::ranges::none_of(
      state_.claims.queues().all(), [](const auto& row) { return row->value.front().is_staged(); });
  for (std::size_t i = 0; i < command.size(); ++i) {
    codec::write_shard_lock_reply({.lower = state_.meta.extent.bounds()->lower,
                                   .upper = state_.meta.extent.bounds()->upper,
                                   .is_drained = is_drained,
                                   .locked_at = prepare_timestamp()},
                                  out);
  }
  return {};
}

base::Status Steps::end_seal(const codec::UnlockShardStep& step, base::ByteView id,
                             model::LogIndex version) {
  OSTRAKA_ASSERT(state_.claims.seal().has_value(), "only a sealed shard is unsealed");
  const bool empties = !state_.claims.seal()->writes.empty();
  state_.claims.set_seal(*state_.buffer.batch, std::nullopt);
  state_.awaited.note_all();
  if (!step.resolution.commits) {
    state_.past.reach(Past::bounded(step.resolution.timestamp) + 1);
  } else {
    write_at(step.resolution.timestamp);
    const Operation flush{.code = codec::OpCode::flush_keyspace, .keyspace = step.keyspace};
    std::string result;
    Writer dropped(result);
    OSTRAKA_TRY(empties ? operations_.perform_all({&flush, 1}, version, dropped) : base::Status());
  }
  state_.write_at(state_.past.now());
  std::vector<std::string> staged;
  for (const auto* const row : state_.claims.queues().sorted()) {
    if (row->value.front().id == id) {
      staged.push_back(row->key);
    }
  }
  const codec::Resolution resolution{.commits = step.resolution.commits,
                                     .timestamp = step.resolution.timestamp};
  for (const std::string& key : staged) {
    OSTRAKA_TRY(release({.key = key, .id = id, .resolution = resolution}, version));
  }
  return {};
}

}  // namespace ostraka::kv
