#include "replication/replica_store/internal/deletions.h"

#include "replication/replica_store/internal/checkpointer.h"
#include "storage/kv/state_machine.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

namespace ostraka::store {
namespace {

// Higher than any cookie of a replica. A later replica of the shard counts from 1 again.
constexpr std::uint64_t kLastCookie = std::numeric_limits<std::uint64_t>::max();
// Retry interval while the engine rejects writes.
constexpr base::Duration kDeleteRetry = base::Duration::seconds(1);

}  // namespace

Deletions::Deletions(Context& context)
    : context_(context), timer_(context.environment().executor.make_timer([this] { work(); })) {}

Deletions::~Deletions() = default;

void Deletions::begin(model::ShardId shard, bool leaves_tombstone) {
  if (running_.contains(shard)) {
    return;
  }
  auto running = std::make_unique<Running>(*this, shard);
  running->leaves_tombstone = leaves_tombstone;
  running->closed = context_.close(shard);
  context_.environment().log.attach(shard, *running);
  running_.emplace(shard, std::move(running));
  // In a separate turn, because the replica may be on the call stack.
  timer_->arm(context_.environment().executor.now());
}

void Deletions::work() {
  for (auto& [shard, running] : running_) {
    running->closed.reset();
    if (!running->erasing) {
      erase_state(*running);
    }
  }
}

void Deletions::erase_state(Running& running) {
  Environment& environment = context_.environment();
  kv::StateMachineOptions options;
  options.learns_bounds = true;
  options.cache_bytes = 0;
  kv::StateMachine state(running.shard, environment.engine, context_.options().sessions, options);
  // A snapshot that is being ingested would land after the erase.
  const bool ready = !context_.is_installing(running.shard) && is_known(state) &&
                     state.erase(running.leaves_tombstone).has_value();
  if (!ready) {
    timer_->arm(environment.executor.now() + kDeleteRetry);
    return;
  }
  running.erasing = true;
  context_.checkpoints().flush(guard_.wrap(
      [this, shard = running.shard](const base::Status& flushed) { on_erased(shard, flushed); }));
}

// The record that another shard has taken over the keys may still be in that shard's buffered
// writes.
bool Deletions::is_known(kv::StateMachine& state) {
  if (!state.load().has_value()) {
    return false;
  }
  const std::optional<model::ShardFreeze> freeze = state.freeze();
  if (!freeze.has_value() || freeze->absorbed) {
    return true;
  }
  replica::Replica* left = context_.find(freeze->left);
  if (context_.is_installing(freeze->left) ||
      (left != nullptr && (left->write_out() != left->applied() || !state.load().has_value()))) {
    return false;
  }
  // That record may also have been lost with a replaced engine. Never erase keys that another
  // replica holds.
  if (std::ranges::any_of(context_.shards(), [&](model::ShardId other) {
        const std::optional<model::ShardBounds>& held =
            context_.find(other)->state_machine().bounds();
        return held.has_value() && held->epoch > state.bounds()->epoch &&
               overlap(*held, *state.bounds());
      })) {
    state.relinquish_keys();
  }
  return true;
}

void Deletions::on_erased(model::ShardId shard, const base::Status& flushed) {
  if (flushed.has_value()) {
    context_.environment().log.reset(shard, kLastCookie, {}, {}, {});
    return;
  }
  // The engine may have reopened and lost the erase.
  running_.at(shard)->erasing = false;
  timer_->arm(context_.environment().executor.now() + kDeleteRetry);
}

void Deletions::Running::on_durable(std::uint64_t cookie) {
  if (cookie == kLastCookie) {
    owner.end(shard);
  }
}

void Deletions::end(model::ShardId shard) {
  port::Engine& engine = context_.environment().engine;
  if (kv::has_replica_tombstone(engine, shard).value_or(false)) {
    const auto batch = engine.new_batch();
    kv::remove_replica_tombstone(*batch, shard);
    // A leftover tombstone is harmless, because shard ids are never reused.
    static_cast<void>(engine.write(*batch));
  }
  context_.environment().log.remove_listener(shard);
  // Deferred, because this runs in a callback of the object being erased.
  context_.environment().executor.post(guard_.wrap([this, shard] { running_.erase(shard); }));
}

}  // namespace ostraka::store
