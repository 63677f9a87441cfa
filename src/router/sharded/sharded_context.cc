#include "router/sharded/sharded_context.h"

#include "router/sharded/shard_routers.h"
#include "router/sharded/sharded_session.h"

#include <algorithm>
#include <utility>

namespace ostraka::router {

namespace {

// Whether each key is in the same shard by both.
bool is_cut_alike(const ShardMap& a, const ShardMap& b) {
  const model::Directory& one = a.directory();
  const model::Directory& other = b.directory();
  return std::ranges::equal(one.keyspaces, other.keyspaces, {}, &model::KeyspaceRecord::id,
                            &model::KeyspaceRecord::id) &&
         std::ranges::equal(one.shards, other.shards,
                            [](const model::ShardRecord& x, const model::ShardRecord& y) {
                              return x.id == y.id && x.bounds == y.bounds;
                            });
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

void ShardedContext::set_map(std::shared_ptr<const ShardMap> now) {
  const std::shared_ptr<const ShardMap> before = std::exchange(map_, std::move(now));
  routers.set_copies(*map_);
  if (is_cut_alike(*before, *map_)) {
    return;
  }
  ++map_number_;
  routers.set_map(*before, *map_);
  if (!attended_.empty()) {
    request_look();
  }
}

void ShardedContext::stop() {
  stopped_ = true;
  routers.stop();
  look();
  timer_->disarm();
}

void ShardedContext::attend(ShardedSession& session) {
  if (!session.attended) {
    session.attended = true;
    session.position = attended_.size();
    attended_.push_back(&session);
  }
  request_look();
}

void ShardedContext::forget(ShardedSession& session) {
  if (session.attended) {
    session.attended = false;
    attended_[session.position] = nullptr;
  }
}

void ShardedContext::request_look() {
  if (look_requested_ || stopped_) {
    return;
  }
  look_requested_ = true;
  executor.post_end_of_turn([alive = alive_] {
    if (*alive != nullptr) {
      (*alive)->look();
    }
  });
}

void ShardedContext::look() {
  look_requested_ = false;
  const base::Instant now = executor.now();
  base::Instant wake_at = base::Instant::never();
  // Sessions may come to the list meanwhile, and leave it.
  for (std::size_t i = 0; i < attended_.size(); ++i) {
    if (attended_[i] == nullptr) {
      continue;
    }
    const base::Instant again = attended_[i]->advance(now);
    if (attended_[i] != nullptr && !attended_[i]->has_waiting()) {
      forget(*attended_[i]);
    }
    wake_at = std::min(wake_at, again);
  }
  std::erase(attended_, nullptr);
  for (std::size_t i = 0; i < attended_.size(); ++i) {
    attended_[i]->position = i;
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
