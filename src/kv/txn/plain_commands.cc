#include "kv/txn/plain_commands.h"

#include "base/planted_bug.h"
#include "codec/types/collection.h"
#include "kv/apply/overlay.h"
#include "kv/mvcc/mvcc_operations.h"

#include <algorithm>
#include <iterator>
#include <string>

namespace ostraka::kv {

using codec::Failure;
using codec::OpCode;

bool can_be_tried(const codec::Operation& operation) {
  const OpCode code = operation.code;
  return (!codec::is_step(code) || code == OpCode::at_time) && !codec::is_about_many(code) &&
         code != OpCode::run_script && code != OpCode::script_done;
}

// True also of a claim that is gone: whoever made it must not wait for ever.
bool PlainCommands::has_turn(base::ByteView key, base::ByteView id) const {
  const ClaimQueue* const queue = state_.claims.find(key);
  if (queue == nullptr) {
    return true;
  }
  const auto own = find_claim(*queue, id);
  return own == queue->begin() || own == queue->end() ||
         std::all_of(queue->begin(), std::next(own),
                     [](const KeyClaim& c) { return c.is_passing; });
}

codec::Refusal PlainCommands::refusal_for(std::optional<base::ByteView> key) const {
  return {.refusals = state_.claims.refusals.count(),
          .version = state_.meta.applied.index.next().value() + state_.meta.merge.version_offset,
          .is_of_follower = !key.has_value(),
          .key = std::string(key.value_or(base::ByteView()))};
}

// A read has to wait for writes that are staged: they may be committed, and seen elsewhere. A write
// waits for whoever has the key to itself.
std::optional<base::ByteView> PlainCommands::key_in_the_way(const Operation& operation,
                                                            const Reading& reading) const {
  const OpCode code = operation.code;
  // A key at random need not be the latest news.
  if (!state_.claims.has_claims() || codec::has_no_key(code) || code == OpCode::random_key ||
      code == OpCode::script_done || code == OpCode::has_turn || is_about_past(code)) {
    return std::nullopt;
  }
  if (code == OpCode::set_gate || code == OpCode::pieces_of) {
    return std::nullopt;  // what is staged is marked when it is done
  }
  if (state_.claims.seal().has_value() && state_.claims.seal()->id != reading.id) {
    return base::ByteView();
  }
  if (code == OpCode::remove_expired) {
    return std::nullopt;  // it passes by what is staged
  }
  const bool reads = codec::is_read(code);
  std::optional<base::ByteView> found;
  if (codec::is_about_many(code)) {
    for (const auto& row : state_.claims.queues().all()) {
      const KeyClaim& first = row->value.front();
      if (reads ? !first.writes.empty() && first.version <= reading.horizon : first.is_staged()) {
        found = std::min<base::ByteView>(row->key, found.value_or(row->key));
        if (!reading.is_in_log) {
          break;
        }
      }
    }
    return found;
  }
  codec::visit_keys(operation, [&](model::KeyspaceId /*keyspace*/, base::ByteView key) {
    const ClaimQueue* const queue = state_.claims.find(key);
    if (queue != nullptr && (reads ? !queue->front().writes.empty() : !queue->front().is_passing)) {
      found = key;
    }
    return !found.has_value();
  });
  return reads && planted(base::PlantedBug::kv_reads_past_staged) ? std::nullopt : found;
}

std::uint64_t PlainCommands::last_refusal(Command command) const {
  const Refusals& refusals = state_.claims.refusals;
  std::uint64_t last = 0;
  for (const Operation& operation : command) {
    if (codec::is_about_many(operation.code)) {
      return refusals.count();
    }
    if (!codec::has_no_key(operation.code)) {
      codec::visit_keys(operation, [&](model::KeyspaceId /*keyspace*/, base::ByteView key) {
        last = std::max(last, refusals.last_of(key));
        return true;
      });
    }
  }
  return last;
}

void PlainCommands::note_refusal(Command command, std::uint64_t count) {
  Refusals& refusals = state_.claims.refusals;
  for (const Operation& operation : command) {
    if (codec::is_about_many(operation.code)) {
      refusals.note_all(count);
    } else if (!codec::has_no_key(operation.code)) {
      codec::visit_keys(operation, [&](model::KeyspaceId /*keyspace*/, base::ByteView key) {
        refusals.note(key, count);
        return true;
      });
    }
  }
}

// Its leader has met a claim, or a key of another shard. Nobody knows which keys it would have had.
bool PlainCommands::turn_away_script(const Operation& done, Writer& out) {
  if ((done.flags & (codec::kScriptMetClaim | codec::kScriptFollows | codec::kScriptSpreads)) ==
      0) {
    return false;
  }
  Refusals& refusals = state_.claims.refusals;
  // One that only follows adds no refusal, or two pipelines would turn each other away for ever.
  const bool follows = (done.flags & codec::kScriptFollows) != 0;
  refusals.note_all(follows ? refusals.count() : refusals.add());
  if ((done.flags & codec::kScriptSpreads) != 0) {
    out.failure(Failure::several_shards);
  } else {
    codec::write_refusal(refusal_for(follows ? std::nullopt : std::optional(done.key)), out);
  }
  return true;
}

base::Status PlainCommands::execute(Command command, model::LogIndex version, Writer& out) {
  if (command.size() == 1 && command.front().code == OpCode::script_done &&
      turn_away_script(command.front(), out)) {
    return {};
  }
  if (!operations_.holds_all(command)) {
    out.failure(state_.meta.extent.refusal_of(command));
    return {};
  }
  if (!command.empty() && command.front().code == OpCode::follows) {
    const auto known = static_cast<std::uint64_t>(command.front().number);
    const bool by_any_key = (command.front().flags & codec::kFollowsAnyKey) != 0;
    command = command.subspan(1);
    const bool is_any =
        state_.claims.refusals.count() > known && !planted(base::PlantedBug::kv_follower_overtakes);
    const std::uint64_t last = !is_any      ? 0
                               : by_any_key ? state_.claims.refusals.count()
                                            : last_refusal(command);
    if (last > known) {
      note_refusal(command, last);  // for what follows this one by another of its keys
      codec::write_refusal(refusal_for(std::nullopt), out);
      return {};
    }
  }
  for (const Operation& operation : command) {
    if (const auto key = key_in_the_way(operation, {.is_in_log = true}); key.has_value()) {
      note_refusal(command, state_.claims.refusals.add());
      codec::write_refusal(refusal_for(key), out);
      return {};
    }
  }
  return operations_.execute(command, version, out);
}

base::Status PlainCommands::read(const Operation& operation, Reading& reading, Writer& out) {
  if (operation.code == OpCode::follows) {
    return {};  // outside the log its router keeps the order
  }
  if (operation.code == OpCode::walk_past) {
    reading.horizon = static_cast<std::uint64_t>(operation.number);
    reading.id = operation.value;
    return {};
  }
  if (operation.code == OpCode::has_turn) {
    out.integer(has_turn(operation.key, operation.value) ? 1 : 0);
    return {};
  }
  if (const auto key = key_in_the_way(operation, reading);
      key.has_value() && reading.heeds_claims) {
    reading.refusal = refusal_for(key);
    return {};
  }
  if (operation.code == OpCode::key_stamp) {
    OSTRAKA_ASSIGN(const std::int64_t stamp, operations_.stamp_of(operation));
    out.integer(stamp);
    return {};
  }
  return operation.code == OpCode::view ? view(operation, out) : operations_.read(operation, out);
}

base::Status PlainCommands::view(const Operation& operation, Writer& out) {
  const auto inner = codec::operations_of(operation.value);
  const auto earlier = static_cast<std::size_t>(operation.number);
  if (!inner.has_value() || earlier > inner->size() || !std::ranges::all_of(*inner, can_be_tried) ||
      !operations_.holds_all(*inner)) {
    out.failure(Failure::bad_arguments);
    return {};
  }
  const base::WallTime present = state_.log_time_of_read();
  Overlay overlay(state_);
  base::WallTime time = present;
  {
    const Overlay::Turn turn(overlay, time);
    OSTRAKA_ASSIGN(const std::int64_t stamp, operations_.stamp_of(operation));
    out.array(static_cast<std::uint32_t>(2 + inner->size() - earlier));
    out.integer(stamp);
    out.integer(present.as_milliseconds());
  }
  std::string dropped;
  for (std::size_t i = 0; i < inner->size(); ++i) {
    const Operation& each = (*inner)[i];
    dropped.clear();
    Writer nowhere(dropped);
    Writer& answer = i < earlier ? nowhere : out;
    if (each.code == OpCode::at_time) {
      time = each.deadline_ms == 0 ? present : base::WallTime::from_milliseconds(each.deadline_ms);
      answer.ok();
      continue;
    }
    const Overlay::Turn turn(overlay, time);
    OSTRAKA_TRY(operations_.execute({&each, 1}, kTriedVersion, answer));
    if (out.size() > kAnswerBytesMax * 2) {
      return base::fail(base::ErrorCode::too_large, "the answer to one command");
    }
  }
  return {};
}

}  // namespace ostraka::kv
