// The steps that change claims and decisions.
#include "kv/txn/steps.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "codec/types/collection.h"
#include "kv/apply/overlay.h"
#include "versioned/key.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#pragma GCC diagnostic ignored "-Wswitch-enum"

namespace ostraka::kv {

using codec::Failure;
using codec::OpCode;

namespace {

// That a stage may ask for: all of it is still shorter than the time in which it has to commit.
constexpr std::int64_t kMoreLeaseMaxMs = 8000;

bool has_one_key(const codec::Operation& operation) {
  return can_be_tried(operation) && !codec::has_second_key(operation.code) &&
         (!codec::has_key_list(operation.code) || operation.value.empty());
}

bool can_be_committed(const codec::Operation& operation) {
  return can_be_tried(operation) ||
         (codec::is_about_many(operation.code) && !codec::is_step(operation.code));
}

bool needs_no_trial(const codec::Operation& operation) {
  return codec::is_blind(operation) || codec::is_guard(operation.code) ||
         operation.code == OpCode::remove_expired;
}

bool names_claim(const codec::Operation& operation) {
  return operation.value.size() == codec::kTransactionIdBytes;
}

// 0 stands for an abort, whatever a clock says.
codec::Moment as_told(codec::Moment moment) { return std::max(moment, codec::kTimeless); }

// Witnesses may come to lie in one shard, and part again: each has a record of its own.
std::string record_of(base::ByteView id, base::ByteView anchor, bool is_of_witness) {
  return std::string(id).append(is_of_witness ? anchor : base::ByteView());
}

std::string record_of(const codec::TransactionName& name) {
  return record_of(name.id, name.anchor.key, !name.witnesses.empty());
}

// Else nobody could learn whether this part is staged, or when the record of it may go.
bool has_its_witness(const codec::TransactionName& name, const codec::PrepareStep& step,
                     Steps::Command operations) {
  return !step.all_keys.empty() &&
         std::ranges::any_of(operations, [&name](const codec::Operation& each) {
           return !codec::has_no_key(each.code) && !codec::is_step(each.code) &&
                  each.key == name.anchor.key;
         });
}

// The record of an abort is all that keeps a commit out that is still on its way.
bool may_go(const Decision* decision, std::int64_t now_ms) {
  if (decision == nullptr || decision->is_committed) {
    return true;
  }
  const auto name = codec::decode_name(decision->name);
  return !name.has_value() || name->deadline_ms < now_ms;
}

bool is_well_formed(Steps::Command command, bool is_piece) {
  const codec::Operation& first = command.front();
  const auto all_are = [command](OpCode code) {
    return std::ranges::all_of(command, [code](const codec::Operation& each) {
      return each.code == code &&
             (code == OpCode::settle || code == OpCode::seal || names_claim(each));
    });
  };
  // Keys of whole keyspaces are never claimed: their shard always decides.
  switch (first.code) {
    case OpCode::claim:
    case OpCode::release:
    case OpCode::seal:
      return is_piece && all_are(first.code);
    case OpCode::settle:
    case OpCode::forget:
      return all_are(first.code);
    case OpCode::stage:
      return is_piece && std::ranges::all_of(command.subspan(1), has_one_key);
    case OpCode::commit:
      return std::ranges::all_of(command.subspan(1), [&](const codec::Operation& each) {
        const bool is_viewed = codec::CommitStep::decode(first).results_were_seen;
        return is_piece || (is_viewed && each.code != OpCode::flush_keyspace)
                   ? can_be_tried(each)
                   : can_be_committed(each);
      });
    default:
      return false;
  }
}

}  // namespace

base::Status Steps::execute_among_claims(Command command, model::LogIndex version, Writer& out) {
  if (command.empty() || !codec::is_step(command.front().code) ||
      codec::is_read(command.front().code)) {
    return plain_.execute(command, version, out);
  }
  if (!operations_.holds_all(command)) {
    out.failure(state_.meta.extent.refusal_of(command));
    return {};
  }
  if (!is_well_formed(command, state_.meta.extent.bounds().has_value())) {
    out.failure(Failure::bad_arguments);
    return {};
  }
  switch (command.front().code) {
    case OpCode::stage:
      return stage(command, version, out);
    case OpCode::commit:
      return commit(command, version, out);
    case OpCode::seal:
      return seal(command, version, out);
    default:
      break;
  }
  for (const Operation& operation : command) {
    if (operation.code == OpCode::claim) {
      claim(codec::LockStep::decode(operation), out);
    } else if (operation.code == OpCode::settle) {
      settle(codec::CheckStatusStep::decode(operation), out);
    } else if (operation.code == OpCode::release) {
      OSTRAKA_TRY(release(codec::ResolveStep::decode(operation), version));
      out.ok();
    } else {
      forget(codec::ForgetStep::decode(operation));
      out.ok();
    }
  }
  return {};
}

// All queues are in one order, so no circle of transactions can wait for each other. What is staged
// stays in front: it waits for nobody.
void Steps::claim(const codec::LockStep& step, Writer& out) {
  const auto rank = [](const KeyClaim& each) {
    return std::tuple(!each.is_staged(), each.since, each.id.view());
  };
  bool is_full = false;
  state_.claims.edit(step.key, [&](ClaimQueue& queue) {
    if (const auto own = find_claim(queue, step.id); own != queue.end()) {
      own->heard_ms = now_ms();
      return;
    }
    is_full = queue.size() >= kClaimsMax || state_.claims.bytes() > kClaimedBytesMax;
    if (!is_full) {
      KeyClaim added{.id = ClaimId(step.id),
                     .is_passing = step.is_passing,
                     .since = step.rank,
                     .heard_ms = now_ms()};
      const auto place = std::ranges::upper_bound(queue, rank(added), {}, rank);
      OSTRAKA_ASSERT(queue.empty() || place != queue.begin() || !queue.front().is_staged(),
                     "no lock overtakes a write intent");
      queue.insert(place, std::move(added));
    }
  });
  is_full ? out.failure(Failure::too_many_claims)
          : out.integer(plain_.has_turn(step.key, step.id) ? 1 : 0);
}

base::Result<bool> Steps::admits(Command operations, base::ByteView id, Writer& out) {
  if (state_.claims.seal().has_value() && state_.claims.seal()->id != id) {
    codec::write_refusal(plain_.refusal_for(base::ByteView()), out);
    return false;
  }
  const auto is_free = [&](model::KeyspaceId /*keyspace*/, base::ByteView key) {
    const ClaimQueue* const queue = state_.claims.find(key);
    const bool may_have =
        queue == nullptr ||
        (queue->front().id == id && !queue->front().is_passing && !queue->front().is_staged());
    if (!may_have) {
      codec::write_refusal(plain_.refusal_for(key), out);
    }
    return may_have;
  };
  for (const Operation& operation : operations) {
    if (state_.claims.has_claims() && !codec::has_no_key(operation.code) &&
        !codec::visit_keys(operation, is_free)) {
      return false;
    }
  }
  return operations_.pass_guards(operations, out);
}

base::Status Steps::stage(Command command, model::LogIndex version, Writer& out) {
  const auto step = codec::PrepareStep::decode(command.front());
  const Command operations = command.subspan(1);
  const auto name = codec::decode_name(step.name);
  if (!name.has_value() ||
      (!name->witnesses.empty() && !has_its_witness(*name, step, operations))) {
    out.failure(Failure::bad_arguments);
    return {};
  }
  if (state_.claims.bytes() > kClaimedBytesMax) {
    out.failure(Failure::too_many_claims);
    return {};
  }
  const bool has_witness = !name->witnesses.empty();
  // Nothing would ever end it; or somebody may have been told that it will never be staged.
  if ((name->seals && !state_.claims.seal().has_value()) ||
      (has_witness && (is_settled(*name) || now_ms() > name->deadline_ms))) {
    tell_too_late(out);
    return {};
  }
  OSTRAKA_ASSIGN(const bool admitted, admits(operations, name->id, out));
  if (!admitted) {
    return {};
  }
  OSTRAKA_ASSIGN(Tried tried, try_out(operations));
  if (tried.has_failed_write && step.results_were_seen) {
    out.failure(Failure::too_long);
    return {};
  }
  out.ok();
  out.integer(prepare_timestamp().encode());
  out.raw(tried.results);
  const auto more_lease_ms = std::clamp<std::int64_t>(step.extra_lease_ms, 0, kMoreLeaseMaxMs);
  const model::KeyspaceId keyspace = state_.meta.extent.bounds()->keyspace;
  const base::Buffer shared_name = base::Buffer::copy(step.name);
  for (Tried::Key& staged : tried.keys) {
    const base::ByteView key = staged.key;
    codec::CommandBuilder& writes = staged.writes;
    // Its expiry would be a write that the transaction has not seen: reads have to wait, too.
    OSTRAKA_ASSIGN(const bool expires,
                   writes.operation_count() == 0 ? operations_.may_expire(keyspace, key) : false);
    if (expires) {
      writes.add({.code = OpCode::at_time, .keyspace = keyspace, .key = key});
    }
    state_.claims.edit(key, [&](ClaimQueue& queue) {
      KeyClaim own{.id = ClaimId(name->id),
                   .heard_ms = now_ms() + more_lease_ms,
                   .name = shared_name,
                   .version = version.value(),
                   .writes = writes.operation_count() == 0 ? std::string() : writes.take(),
                   .made_bytes = staged.made_bytes,
                   .moment = state_.past.now()};
      if (has_witness && key == name->anchor.key) {
        own.keys = step.all_keys;
      }
      if (queue.empty()) {
        queue.push_back(std::move(own));
      } else {
        OSTRAKA_ASSERT(queue.front().id == name->id && !queue.front().is_staged(),
                       "a write intent replaces only its own transaction's lock");
        queue.front() = std::move(own);
      }
    });
    note_changed(key);  // who waits for an element has to meet the claim, should it stay
  }
  return {};
}

std::vector<Steps::Tried::Key> Steps::keys_of(Command operations) {
  std::vector<base::ByteView> names;
  names.reserve(operations.size());
  for (const Operation& operation : operations) {
    if (!codec::has_no_key(operation.code) && operation.code != OpCode::at_time) {
      names.push_back(operation.key);
    }
  }
  std::ranges::sort(names);
  names.erase(std::ranges::unique(names).begin(), names.end());
  std::vector<Tried::Key> keys;
  keys.reserve(names.size());
  for (const base::ByteView name : names) {
    keys.push_back({.key = name});
  }
  return keys;
}

// Answers as the operations will when they are done: nobody else changes the keys until then, and
// each keeps the time at which it was tried.
base::Result<Steps::Tried> Steps::try_out(Command operations) {
  Tried tried;
  tried.keys = keys_of(operations);
  Writer out(tried.results);
  const base::WallTime present = state_.meta.applied.log_time;
  base::WallTime time = present;
  std::optional<Overlay> overlay;
  if (!std::ranges::all_of(operations, needs_no_trial)) {
    overlay.emplace(state_);
  }
  std::string result;
  for (const Operation& operation : operations) {
    result.clear();
    Writer one(result);
    if (operation.code == OpCode::at_time) {
      time = operation.deadline_ms == 0 ? present
                                        : base::WallTime::from_milliseconds(operation.deadline_ms);
      out.ok();
      continue;
    }
    std::size_t more_bytes = 0;  // modulo: a value may shrink
    if (overlay.has_value()) {
      const Overlay::Turn turn(*overlay, time);
      const std::size_t before = state_.buffer.pending.entry_bytes();
      OSTRAKA_TRY(operations_.perform_all({&operation, 1}, kTriedVersion, one));
      more_bytes = state_.buffer.pending.entry_bytes() - before;
    } else if (operation.code == OpCode::remove_expired) {
      one.integer(0);  // nobody asks: it only clears the way for the others
    } else {
      codec::is_guard(operation.code) ? one.nil() : one.ok();
    }
    out.raw(result);
    if (codec::has_no_key(operation.code)) {
      continue;
    }
    const auto staged = std::ranges::lower_bound(tried.keys, operation.key, {}, &Tried::Key::key);
    OSTRAKA_ASSERT(staged != tried.keys.end() && staged->key == operation.key,
                   "every key of a stage gets a write intent");
    auto& [key, writes, made_bytes] = *staged;
    made_bytes += more_bytes;
    if (codec::is_read(operation.code) || codec::is_guard(operation.code)) {
      continue;
    }
    // Not kept: what has failed for want of room in this entry might succeed in another.
    if (codec::sole_failure(result).has_value()) {
      tried.has_failed_write = true;
      continue;
    }
    if (!codec::is_blind(operation)) {
      writes.add({.code = OpCode::at_time,
                  .keyspace = operation.keyspace,
                  .deadline_ms = time.as_milliseconds(),
                  .key = operation.key});
    }
    writes.add(operation);
  }
  return tried;
}

base::Status Steps::perform_timed(Command operations, model::LogIndex version, Writer& out) {
  const base::WallTime present = state_.meta.applied.log_time;
  // They have as much room as when they were tried. What all claims may make is bounded.
  const std::size_t made_before = state_.buffer.pending.entry_bytes();
  state_.buffer.pending.begin_entry();
  base::Status status;
  while (!operations.empty() && status.has_value()) {
    const Operation& first = operations.front();
    if (first.code == OpCode::at_time) {
      state_.meta.applied.log_time =
          first.deadline_ms == 0 ? present : base::WallTime::from_milliseconds(first.deadline_ms);
      out.ok();
      operations = operations.subspan(1);
      continue;
    }
    const auto count = static_cast<std::size_t>(
        std::ranges::find(operations, OpCode::at_time, &Operation::code) - operations.begin());
    status = operations_.perform_all(operations.first(count), version, out);
    operations = operations.subspan(count);
  }
  state_.meta.applied.log_time = present;
  state_.buffer.pending.add_entry_bytes(made_before);
  return status;
}

void Steps::tell_too_late(Writer& out) const {
  std::string time;
  base::Writer(time).i64(now_ms());
  out.failure(Failure::too_late, time);
}

codec::PrepareTimestamp Steps::prepare_timestamp() const {
  return {.timestamp = as_told(state_.past.now()), .retains_versions = state_.past.is_kept()};
}

std::optional<codec::Moment> Steps::take_moment(const codec::CommitStep& step) {
  Past& past = state_.past;
  const codec::Moment latest = std::max(Past::bounded(step.latest_prepare), past.now());
  const codec::Moment earliest =
      step.earliest_prepare <= 0 ? past.now() : std::min(step.earliest_prepare, past.now());
  if (latest - earliest > codec::kMomentsApartMax &&
      !planted(base::PlantedBug::kv_merges_any_moment)) {
    const bool needs_one = past.is_kept() || step.needs_timestamp;
    return needs_one ? std::nullopt : std::optional(codec::kTimeless);
  }
  past.reach(latest);
  state_.write_at(latest);
  return std::max(latest, codec::kTimeless);
}

// One that has no moment was staged before the past was kept here: no reader may see it in part.
void Steps::write_at(codec::Moment moment) {
  if (moment <= codec::kTimeless) {
    state_.past.begin_anew();
  } else if (!planted(base::PlantedBug::kv_release_at_own_moment)) {
    state_.past.reach(moment);
    state_.write_at(Past::bounded(moment));
  }
}

// The decision, and this shard's part of the transaction, in one.
base::Status Steps::commit(Command command, model::LogIndex version, Writer& out) {
  const auto step = codec::CommitStep::decode(command.front());
  const Command operations = command.subspan(1);
  const auto name = codec::decode_name(step.name);
  if (!name.has_value() || name->anchor.key != step.primary_key || !name->witnesses.empty()) {
    out.failure(Failure::bad_arguments);
    return {};
  }
  if (is_settled(*name) || (!step.prepared_keys.empty() && now_ms() > name->deadline_ms)) {
    tell_too_late(out);
    return {};
  }
  OSTRAKA_ASSIGN(const bool admitted, admits(operations, name->id, out));
  if (!admitted) {
    return {};
  }
  if (state_.buffer.pending.entry_bytes() > kEntryBytesMax / 2) {
    out.failure(Failure::too_many_claims);  // for this entry
    return {};
  }
  if (step.results_were_seen) {
    OSTRAKA_ASSIGN(const Tried tried, try_out(operations));
    if (tried.has_failed_write) {
      out.failure(Failure::too_long);
      return {};
    }
  }
  const std::optional<codec::Moment> moment = take_moment(step);
  if (!moment.has_value()) {
    out.failure(Failure::clocks_differ);
    return {};
  }
  OSTRAKA_ASSERT(*moment == codec::kTimeless || *moment >= Past::bounded(step.latest_prepare),
                 "a commit is not earlier than any of its stages");
  out.ok();
  out.integer(*moment);
  OSTRAKA_TRY(perform_timed(operations, version, out));
  for (const Operation& operation : operations) {
    if (state_.claims.has_claims() && !codec::has_no_key(operation.code)) {
      codec::visit_keys(operation, [&](model::KeyspaceId /*keyspace*/, base::ByteView key) {
        drop_claim(key, name->id);
        return true;
      });
    }
  }
  if (!step.prepared_keys.empty()) {
    state_.claims.decide(name->id, {.name = std::string(step.name),
                                    .is_committed = true,
                                    .taken_ms = now_ms(),
                                    .keys = std::string(step.prepared_keys),
                                    .moment = *moment});
  }
  return {};
}

bool Steps::is_settled(const codec::TransactionName& name) const {
  return state_.claims.find_decision(record_of(name)) != nullptr &&
         !planted(base::PlantedBug::kv_decided_twice);
}

// What is neither decided nor a staged witness is aborted. Behind its deadline that needs no
// record.
void Steps::settle(const codec::CheckStatusStep& step, Writer& out) {
  const auto name = codec::decode_name(step.name);
  if (!name.has_value() || name->anchor.key != step.key) {
    out.failure(Failure::bad_arguments);
    return;
  }
  const ClaimQueue* const queue = state_.claims.find(step.key);
  if (queue != nullptr && queue->front().id == name->id && !queue->front().keys.empty()) {
    codec::write_status_reply(
        {.status = codec::TxnStatus::prepared, .timestamp = as_told(queue->front().moment)}, out);
    return;
  }
  const std::string record = record_of(*name);
  const Decision* const decision = state_.claims.find_decision(record);
  if (decision != nullptr && decision->is_committed) {
    codec::write_status_reply(
        {.status = codec::TxnStatus::committed, .timestamp = decision->moment}, out);
    return;
  }
  codec::write_status_reply({.status = codec::TxnStatus::aborted}, out);
  if (decision == nullptr && now_ms() <= name->deadline_ms) {
    state_.claims.decide(record, {.name = std::string(step.name), .taken_ms = now_ms()});
  }
}

base::Status Steps::release(const codec::ResolveStep& step, model::LogIndex version) {
  if (step.resolution.only_if_expired && !has_lapsed(step.key, step.id)) {
    return {};
  }
  std::optional<KeyClaim> own = drop_claim(step.key, step.id);
  if (!own.has_value() || !step.resolution.commits) {
    return {};
  }
  if (!own->keys.empty()) {  // else those that are still staged would take it for aborted
    state_.claims.decide(record_of(own->id.view(), step.key, true),
                         {.name = std::string(own->name.view()),
                          .is_committed = true,
                          .taken_ms = now_ms(),
                          .keys = std::move(own->keys),
                          .moment = step.resolution.timestamp});
  }
  const std::string& writes = own->writes;
  const auto operations = writes.empty() ? std::vector<Operation>() : codec::operations_of(writes);
  if (!operations.has_value() || !std::ranges::all_of(*operations, has_one_key)) {
    return base::fail(base::ErrorCode::corruption, "what a transaction has staged");
  }
  std::string results;  // they were told when it was staged
  Writer dropped(results);
  write_at(
      step.resolution.timestamp);  // also of a key that was only read: its next write comes later
  base::Status status = perform_timed(*operations, version, dropped);
  state_.write_at(state_.past.now());
  return status;
}

void Steps::forget(const codec::ForgetStep& step) {
  const std::string record = record_of(step.id, step.key, step.is_parallel_commit);
  if (may_go(state_.claims.find_decision(record), now_ms())) {
    state_.claims.forget(record);
  }
}

bool Steps::has_lapsed(base::ByteView key, base::ByteView id) const {
  const ClaimQueue* const queue = state_.claims.find(key);
  return queue != nullptr && std::ranges::any_of(*queue, [&](const KeyClaim& claim) {
           return claim.id == id && !claim.is_staged() &&
                  now_ms() - claim.heard_ms >= codec::kClaimLeaseMs;
         });
}

std::optional<KeyClaim> Steps::drop_claim(base::ByteView key, base::ByteView id) {
  std::optional<KeyClaim> dropped = state_.claims.take(key, id);
  if (dropped.has_value()) {
    note_changed(key);
  }
  return dropped;
}

void Steps::note_changed(base::ByteView key) {
  if (!state_.awaited.has_any() || !state_.meta.extent.bounds().has_value()) {
    return;  // without bounds only a damaged state has claims
  }
  std::string stored;
  versioned::append_prefix(stored, state_.prefix(state_.meta.extent.bounds()->keyspace));
  state_.meta.extent.append_position(stored, key);
  state_.awaited.note(stored);
}

}  // namespace ostraka::kv
