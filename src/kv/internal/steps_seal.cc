// Seals: a transaction that has a whole shard to itself.
#include "base/assert.h"
#include "kv/internal/steps.h"

#include <algorithm>
#include <string>
#include <vector>

namespace ostraka::kv {

// What is staged goes on to its end, and nothing of others is: only then is it clear what the
// transaction comes behind.
base::Status Steps::seal(Command command, model::LogIndex version, Writer& out) {
  const Operation& step = command.front();
  const auto name = codec::decode_name(step.key2);
  const std::optional<KeyClaim>& present = state_.claims.seal();
  const bool is_own = present.has_value() && present->name.view() == step.key2;
  if (!name.has_value()) {
    out.failure(codec::Failure::bad_arguments);
    return {};
  }
  if ((step.flags & codec::kSealEnds) != 0) {
    OSTRAKA_TRY(is_own ? end_seal(step, name->id, version) : base::Status());
    for (std::size_t i = 0; i < command.size(); ++i) {
      is_own ? out.ok() : out.nil();
    }
    return {};
  }
  if (present.has_value() && !is_own) {
    codec::write_refusal(refusal_for(base::ByteView()), out);
    return {};
  }
  KeyClaim own = present.value_or(KeyClaim{.id = ClaimId(name->id),
                                           .heard_ms = now_ms(),
                                           .name = base::Buffer::copy(step.key2),
                                           .moment = state_.past.now()});
  const Operation flush{.code = codec::OpCode::flush_keyspace, .keyspace = step.keyspace};
  own.writes = (step.flags & codec::kSealKeeps) != 0 ? "" : codec::command_of({&flush, 1});
  state_.claims.set_seal(*state_.buffer.batch, std::move(own));
  const bool is_drained = std::ranges::none_of(
      state_.claims.queues().all(), [](const auto& row) { return row->value.front().is_staged(); });
  for (std::size_t i = 0; i < command.size(); ++i) {
    out.array(4);
    out.bytes(state_.meta.extent.bounds()->lower);
    out.bytes(state_.meta.extent.bounds()->upper);
    out.integer(is_drained ? 1 : 0);
    tell_moment(out);
  }
  return {};
}

base::Status Steps::end_seal(const Operation& step, base::ByteView id, model::LogIndex version) {
  OSTRAKA_ASSERT(state_.claims.seal().has_value(), "only a sealed shard is unsealed");
  const bool empties = !state_.claims.seal()->writes.empty();
  state_.claims.set_seal(*state_.buffer.batch, std::nullopt);
  state_.awaited.note_all();
  if ((step.flags & codec::kReleaseCommitted) == 0) {
    state_.past.reach(Past::bounded(step.number) + 1);
  } else {
    write_at(step.number);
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
  for (const std::string& key : staged) {
    OSTRAKA_TRY(release({.code = codec::OpCode::release,
                         .flags = step.flags & codec::kReleaseCommitted,
                         .number = step.number,
                         .key = key,
                         .value = id},
                        version));
  }
  return {};
}

}  // namespace ostraka::kv
