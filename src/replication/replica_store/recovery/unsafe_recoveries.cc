#include "replication/replica_store/recovery/unsafe_recoveries.h"

#include "codec/log/entry.h"
#include "model/shard_id_ranges.h"
#include "replication/replica_store/internal/checkpointer.h"
#include "replication/replica_store/recovery/log_tail_replay.h"
#include "replication/replica_store/recovery/salvage_entries.h"
#include "storage/kv/state_machine.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <optional>
#include <utility>

namespace ostraka::store {
namespace {

constexpr std::size_t kReadBytes = std::size_t{4} << 20;
// Retry interval while the engine rejects writes.
constexpr base::Duration kAskAgain = base::Duration::milliseconds(500);

base::WallTime written_at(const port::LogEntry& entry) {
  if (entry.meta.kind != protocol::EntryKind::data) {
    return {};
  }
  const auto header = codec::EntryReader(entry.payload.view()).header();
  return header.has_value() ? header->log_time : base::WallTime();
}

}  // namespace

UnsafeRecoveries::UnsafeRecoveries(Context& context, OnChildCreated on_child_created,
                                   OnFinished on_finished)
    : context_(context),
      on_child_created_(std::move(on_child_created)),
      on_finished_(std::move(on_finished)),
      timer_(context.environment().executor.make_timer([this] { work(); })) {}

UnsafeRecoveries::~UnsafeRecoveries() = default;

void UnsafeRecoveries::examine(model::ShardId shard, OnExamined on_examined) {
  replica::Replica* replica = context_.find(shard);
  if (replica == nullptr) {
    on_examined(base::fail(base::ErrorCode::not_found, "no copy is open here"));
    return;
  }
  const replica::Status status = replica->status();
  ReplicaProgress state{.last_term = status.applied_term,
                        .last = std::max(status.protocol.last_index, status.applied),
                        .applied = status.applied,
                        .written = status.log_time};
  if (state.last == state.applied) {
    on_examined(state);
    return;
  }
  context_.environment().log.read(shard, state.last, state.last.next(), kReadBytes,
                                  [state, done = std::move(on_examined)](
                                      base::Result<std::vector<port::LogEntry>> found) mutable {
                                    if (found.has_value() && !found->empty()) {
                                      state.last_term = found->back().meta.term;
                                      state.written =
                                          std::max(state.written, written_at(found->back()));
                                    }
                                    done(state);
                                  });
}

void UnsafeRecoveries::begin(model::ShardId shard, model::ShardId successor,
                             const model::Member& alone, OnDone on_done,
                             std::vector<port::LogEntry> tail) {
  auto members = std::make_shared<model::Configuration>();
  members->voters.push_back(alone);
  if (const auto own = running_.find(shard); own != running_.end()) {
    if (!own->second->successor.is_none() || own->second->flushing) {
      on_done(base::fail(base::ErrorCode::busy, "the copy goes on as another shard already"));
      return;
    }
    own->second->successor = successor;
    own->second->alone = std::move(members);
    own->second->on_done = std::move(on_done);
    arm({});
    return;
  }
  replica::Replica* replica = context_.find(shard);
  if (replica == nullptr || replica->is_log_only()) {
    on_done(base::fail(base::ErrorCode::not_found, "no copy is open here"));
    return;
  }
  const std::optional<model::ShardFreeze>& freeze = replica->state_machine().freeze();
  if (freeze.has_value() && freeze->absorbed) {
    on_done(base::fail(base::ErrorCode::not_found, "another shard has its keys"));
    return;
  }
  Running* running = take(*replica, shard);
  if (running == nullptr) {
    on_done(base::fail(base::ErrorCode::busy, "the engine takes no writes now"));
    return;
  }
  running->successor = successor;
  running->alone = std::move(members);
  running->on_done = std::move(on_done);
  if (!tail.empty()) {
    running->last = tail.front().meta.index.prev();
    running->tail = std::move(tail);
  }
}

// Returns null if the engine rejects writes for now.
UnsafeRecoveries::Running* UnsafeRecoveries::take(replica::Replica& replica, model::ShardId shard) {
  const model::LogIndex stored = replica.write_out();
  if (stored < replica.applied() || context_.is_installing(shard) || context_.is_damaged()) {
    return nullptr;
  }
  auto running = std::make_unique<Running>(context_.environment(), *timer_);
  running->shard = shard;
  running->stored = stored;
  running->next = stored.next();
  running->last = replica.protocol().status().last_index;
  running->closed = context_.close(shard);
  context_.environment().log.attach(shard, *running);
  arm({});  // in a separate turn: the replica may be on the call stack
  return running_.emplace(shard, std::move(running)).first->second.get();
}

void UnsafeRecoveries::add_waits(std::map<model::ShardId, TableWait*>& waits) {
  for (const auto& [shard, running] : running_) {
    waits[shard] = &running->tables;
  }
}

void UnsafeRecoveries::arm(base::Duration pause) {
  timer_->arm(context_.environment().executor.now() + pause);
}

void UnsafeRecoveries::work() {
  for (const auto& [shard, running] : running_) {
    if (running->closed != nullptr) {
      running->closed.reset();
      read(*running);
    } else if (running->is_read && !running->flushing) {
      running->tables.is_ready() ? hand_over(*running) : arm(TableWait::kRetry);
    }
  }
}

void UnsafeRecoveries::read(Running& running) {
  if (running.next > running.last) {
    std::ranges::move(std::exchange(running.tail, {}), std::back_inserter(running.rest));
    running.is_read = true;
    arm({});
    return;
  }
  context_.environment().log.read(
      running.shard, running.next, running.last.next(), kReadBytes,
      guard_.wrap([this, shard = running.shard](base::Result<std::vector<port::LogEntry>> found) {
        on_read(shard, std::move(found));
      }));
}

void UnsafeRecoveries::on_read(model::ShardId shard,
                               base::Result<std::vector<port::LogEntry>> found) {
  Running& running = *running_.at(shard);
  if (!found.has_value() || found->empty()) {
    // Unwritten slots, or damage: the entries after this point are unavailable.
    running.next = running.last.next();
  } else {
    running.next = found->back().meta.index.next();
    std::ranges::move(*found, std::back_inserter(running.rest));
  }
  read(running);
}

kv::StateMachine UnsafeRecoveries::state_of(model::ShardId shard) {
  kv::StateMachineOptions options;
  options.learns_bounds = true;
  options.cache_bytes = 0;
  const Running& running = *running_.at(shard);
  options.tolerates_log_gaps = has_gaps(running.stored, running.rest);
  options.tables = context_.environment().tables;
  options.write_behind_bytes = std::numeric_limits<std::size_t>::max();  // all in one write
  return kv::StateMachine(shard, context_.environment().engine, context_.options().sessions,
                          options);
}

// The state of a shard that another local log merges. If its group is lost too, no leader will ever
// commit its freeze; the merge entry in the other log proves that it was committed.
LogTailReplay::NeighbourState UnsafeRecoveries::neighbour_state(model::ShardId right,
                                                                model::LogIndex frozen_at) {
  if (const auto own = running_.find(right); own != running_.end()) {
    if (!own->second->is_applied) {
      return LogTailReplay::NeighbourState::coming;
    }
    kv::StateMachine state = state_of(right);
    const bool is_frozen =
        state.load().has_value() && state.freeze().has_value() && state.freeze()->at == frozen_at;
    return is_frozen ? LogTailReplay::NeighbourState::frozen : LogTailReplay::NeighbourState::never;
  }
  replica::Replica* copy = context_.find(right);
  if (copy == nullptr) {
    return LogTailReplay::NeighbourState::never;  // it was recovered as another shard
  }
  if (context_.has_frozen(right, frozen_at)) {
    return LogTailReplay::NeighbourState::frozen;
  }
  if (copy->leader().is_none()) {
    static_cast<void>(take(*copy, right));  // retried on the next call if this fails
  }
  return LogTailReplay::NeighbourState::coming;
}

// A frozen replica is recovered on its own only once its merge can no longer happen.
bool UnsafeRecoveries::awaits_left(const kv::StateMachine& state) {
  if (!state.freeze().has_value() || state.freeze()->absorbed) {
    return false;
  }
  const model::ShardId left = state.freeze()->left;
  replica::Replica* copy = context_.find(left);
  return is_running(left) || (copy != nullptr && copy->leader().is_none());
}

base::Status UnsafeRecoveries::apply_and_recover(Running& running) {
  kv::StateMachine state = state_of(running.shard);
  OSTRAKA_ASSIGN(const kv::AppliedState loaded, state.load());
  if (loaded.index.is_none()) {
    return {};  // the previous attempt failed only at the flush
  }
  LogTailReplay rest(
      [this](model::ShardId right, model::LogIndex frozen_at) {
        return neighbour_state(right, frozen_at);
      },
      [this](model::ShardId right) {
        if (replica::Replica* copy = context_.find(right)) {
          copy->state_machine().relinquish_keys();
        }
      });
  const base::Status applied = running.tables.apply(rest, state, running.rest);
  // Shared storage writes each entry at once, so the next attempt does not repeat a split.
  if (model::has_shared_storage(running.shard)) {
    std::ranges::move(std::exchange(rest.children(), {}),
                      std::back_inserter(running.written_children));
  }
  OSTRAKA_TRY(applied);
  const bool is_absorbed = state.freeze().has_value() && state.freeze()->absorbed;
  if (!is_absorbed && (running.successor.is_none() || awaits_left(state))) {
    OSTRAKA_TRY(state.write_out());
    running.is_applied = true;
    return base::fail(base::ErrorCode::busy, "it may have been merged into another shard");
  }
  running.new_shards =
      model::has_shared_storage(running.shard) ? running.written_children : rest.children();
  if (is_absorbed) {
    running.successor = {};
    return state.write_out();
  }
  running.new_shards.push_back(running.successor);
  return state.recover_as(running.successor, running.alone);
}

void UnsafeRecoveries::hand_over(Running& running) {
  if (const base::Status done = apply_and_recover(running); !done.has_value()) {
    finish_or_retry(running, done.error());
    return;
  }
  running.flushing = true;
  context_.checkpoints().flush(guard_.wrap(
      [this, shard = running.shard](const base::Status& flushed) { on_flushed(shard, flushed); }));
}

// Engine errors are transient and are retried. A replica that cannot be read stays closed.
void UnsafeRecoveries::finish_or_retry(Running& running, const base::Error& error) {
  if (base::is_retryable(error.code) || error.code == base::ErrorCode::io_error) {
    arm(kAskAgain);
    return;
  }
  running.is_read = false;
  std::exchange(running.on_done, [](const base::Status&) {})(std::unexpected(error));
}

void UnsafeRecoveries::on_flushed(model::ShardId shard, const base::Status& flushed) {
  Running& running = *running_.at(shard);
  if (!flushed.has_value()) {
    // The engine may have reopened with the old replica.
    running.flushing = false;
    arm(kAskAgain);
    return;
  }
  for (const model::ShardId child : running.new_shards) {
    on_child_created_(shard, child);
  }
  on_finished_(shard);  // the deletion takes over as the log's listener
  const bool is_merged = running.successor.is_none();
  OnDone done = std::move(running.on_done);
  running_.erase(shard);
  done(is_merged ? base::fail(base::ErrorCode::not_found, "another shard has its keys")
                 : base::Status());
}

}  // namespace ostraka::store
