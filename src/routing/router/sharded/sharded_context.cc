#include "routing/router/sharded/sharded_context.h"

#include "routing/router/sharded/shard_routers.h"
#include "routing/router/sharded/sharded_session.h"

#include <algorithm>
#include <utility>

namespace ostraka::router {

namespace {

bool has_same_keys(const model::ShardRecord& a, const model::ShardRecord& b) {
  return a.id == b.id && a.bounds == b.bounds;
}

// Whether both maps assign every key to the same shard.
bool has_same_boundaries(const ShardMap& a, const ShardMap& b) {
  const model::Directory& one = a.directory();
  const model::Directory& other = b.directory();
  return std::ranges::equal(one.keyspaces, other.keyspaces, {}, &model::KeyspaceRecord::id,
                            &model::KeyspaceRecord::id) &&
         std::ranges::equal(one.shards, other.shards, has_same_keys);
}

}  // namespace

ShardedContext::ShardedContext(port::Executor& executor_ref, ShardRouters& routers_ref,
                               RouterLoad& load_ref, const RouterOptions& given)
    : executor(executor_ref),
      routers(routers_ref),
      load(load_ref),
      options(given),
      timer_(executor.make_timer([this] { look(); })),
      alive_(std::make_shared<ShardedContext*>(this)) {}

void ShardedContext::set_map(std::shared_ptr<ShardMap> now) {
  const std::shared_ptr<ShardMap> before = std::exchange(map_, std::move(now));
  routers.set_replica_map(*map_);
  boundaries_.clear();  // a pipeline order may have changed
  if (!has_same_boundaries(*before, *map_)) {
    on_boundaries_changed(*before);
  }
}

void ShardedContext::patch_map(ShardMapPatch patch) {
  const std::size_t first = patch.first;
  const std::size_t count = patch.shards.size();
  model::Directory replaced;
  replaced.shards = map_->apply(std::move(patch));
  const auto now = std::span(map_->directory().shards).subspan(first, count);
  for (const model::ShardRecord& shard : now) {
    routers.on_record_changed(shard.id);
  }
  if (!std::ranges::equal(replaced.shards, now, has_same_keys)) {
    on_boundaries_changed(ShardMap(std::move(replaced)));
  }
}

// `before` needs only the shards that may have ended.
void ShardedContext::on_boundaries_changed(const ShardMap& before) {
  ++map_generation_;
  boundaries_.clear();
  routers.set_map(before, *map_);
  if (!scheduled_sessions_.empty()) {
    schedule_pass();
  }
}

std::shared_ptr<const ShardBoundaries> ShardedContext::boundaries(model::KeyspaceId keyspace) {
  if (const auto known = boundaries_.find(keyspace); known != boundaries_.end()) {
    return known->second;
  }
  const model::KeyspaceRecord* const record = map_->keyspace(keyspace);
  const std::span<const model::ShardRecord> shards = map_->shards(keyspace);
  // With shared storage, a cached key must not wait for the object store because of another key.
  if (record == nullptr || record->api == model::KeyspaceApi::etcd || shards.empty() ||
      shards.size() > ShardBoundaries::kShardsMax || !record->store.empty()) {
    return nullptr;
  }
  ShardBoundaries made{
      .number = ++boundaries_made_,
      .partition = record->partition,
      .orders_writes = model::pipeline_order_of(*record) == model::PipelineOrder::connection};
  for (const model::ShardRecord& shard : shards) {
    if (!made.shards.empty()) {
      made.split_points.push_back(shard.bounds.lower);
    }
    made.shards.push_back(shard.id);
  }
  return boundaries_[keyspace] = std::make_shared<const ShardBoundaries>(std::move(made));
}

void ShardedContext::stop() {
  stopped_ = true;
  routers.stop();
  look();
  timer_->disarm();
}

void ShardedContext::schedule_session(ShardedSession& session) {
  if (!session.is_scheduled) {
    session.is_scheduled = true;
    session.position = scheduled_sessions_.size();
    scheduled_sessions_.push_back(&session);
  }
  schedule_pass();
}

void ShardedContext::forget(ShardedSession& session) {
  if (session.is_scheduled) {
    session.is_scheduled = false;
    scheduled_sessions_[session.position] = nullptr;
  }
}

void ShardedContext::schedule_pass() {
  if (is_pass_scheduled_ || stopped_) {
    return;
  }
  is_pass_scheduled_ = true;
  executor.post_end_of_turn([alive = alive_] {
    if (*alive != nullptr) {
      (*alive)->look();
    }
  });
}

void ShardedContext::look() {
  is_pass_scheduled_ = false;
  const base::Instant now = executor.now();
  base::Instant wake_at = base::Instant::never();
  // Sessions may be added and removed during the loop.
  for (std::size_t i = 0; i < scheduled_sessions_.size(); ++i) {
    if (scheduled_sessions_[i] == nullptr) {
      continue;
    }
    const base::Instant again = scheduled_sessions_[i]->advance(now);
    if (scheduled_sessions_[i] != nullptr && !scheduled_sessions_[i]->has_waiting()) {
      forget(*scheduled_sessions_[i]);
    }
    wake_at = std::min(wake_at, again);
  }
  std::erase(scheduled_sessions_, nullptr);
  for (std::size_t i = 0; i < scheduled_sessions_.size(); ++i) {
    scheduled_sessions_[i]->position = i;
  }
  timer_->arm(wake_at);
}

RoutedCall& ShardedContext::take_call() {
  if (free_.empty()) {
    free_.push_back(&pool_.emplace_back());
  }
  RoutedCall& call = *free_.back();
  free_.pop_back();
  return call;
}

}  // namespace ostraka::router
