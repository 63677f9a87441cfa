#include "router/blocking/sharded_waits.h"

#include "codec/cluster/position.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::router {

// The other parts stay until the whole leaves: one of them may yet have to tell of another type.
void ShardedWaits::Part::on_wakeup(std::size_t key) {
  whole->link.met_other_type = whole->link.met_other_type || link.met_other_type;
  if (std::exchange(whole->link.waits, false)) {
    whole->on_wakeup(keys[key]);  // which may be the end of this part
  }
}

model::ShardId ShardedWaits::shard_of(const WaitRequest& wish, std::size_t key) const {
  const ShardMap& map = context_.map();
  const model::KeyspaceRecord* keyspace = map.keyspace(wish.keyspace);
  if (keyspace == nullptr) {
    return {};
  }
  std::string position;
  codec::append_position(position, keyspace->partition, wish.keys[key]);
  const model::ShardRecord* shard = map.find(keyspace->id, position);
  return shard == nullptr ? model::ShardId() : shard->id;
}

bool ShardedWaits::is_all_in(const WaitRequest& wish, model::ShardId shard) const {
  for (std::size_t key = 0; key < wish.keys.size(); ++key) {
    if (shard_of(wish, key) != shard) {
      return false;
    }
  }
  return true;
}

void ShardedWaits::wait(Waiter& waiter) {
  leave(waiter);
  const model::ShardId shard = shard_of(waiter.wish, 0);
  if (!shard.is_none() && is_all_in(waiter.wish, shard)) {
    context_.routers.at(shard).wait(waiter);
    waiter.link.shard = shard;
  } else {
    waiter.link = {.number = ++last_without_shard_, .shard = {}, .waits = true};
    waiter.link.is_cross_shard_wait = wait_cross_shard(waiter);
  }
  all_[{waiter.link.shard, waiter.link.number}] = &waiter;
  if (waiter.link.shard.is_none() && !waiter.link.is_cross_shard_wait) {
    context_.executor.post([alive = alive_] {
      if (*alive != nullptr) {
        (*alive)->wake_unroutable();
      }
    });
  }
}

bool ShardedWaits::wait_cross_shard(Waiter& waiter) {
  const WaitRequest& wish = waiter.wish;
  Parts parts;
  for (std::size_t key = 0; key < wish.keys.size(); ++key) {
    Part& part = parts[shard_of(wish, key)];
    part.keys.push_back(key);
    part.wish.keys.push_back(wish.keys[key]);
    if (!wish.marks.empty()) {
      part.wish.marks.push_back(wish.marks[key]);
    }
  }
  if (parts.contains(model::ShardId())) {
    return false;
  }
  for (auto& [shard, part] : parts_[waiter.link.number] = std::move(parts)) {
    part.whole = &waiter;
    part.wish.keyspace = wish.keyspace;
    part.wish.type = wish.type;
    part.wish.since = wish.since;
    part.wish.is_new = wish.is_new;
    context_.routers.at(shard).wait(part);
  }
  return true;
}

void ShardedWaits::leave(Waiter& waiter) {
  const auto leave_shard = [this](model::ShardId shard, Waiter& leaving) {
    if (NodeRouter* router = context_.routers.find(shard)) {
      router->leave(leaving);
    }
  };
  all_.erase({waiter.link.shard, waiter.link.number});
  if (waiter.link.is_cross_shard_wait) {
    auto parts = parts_.extract(waiter.link.number);
    for (auto& [shard, part] : parts.mapped()) {
      leave_shard(shard, part);
    }
  } else {
    leave_shard(waiter.link.shard, waiter);
  }
  waiter.link = {};
}

bool ShardedWaits::has_moved(const Waiter& waiter) const {
  if (!waiter.link.is_cross_shard_wait) {
    return !is_all_in(waiter.wish, waiter.link.shard);
  }
  return !std::ranges::all_of(parts_.at(waiter.link.number), [this](const auto& part) {
    return is_all_in(part.second.wish, part.first);
  });
}

void ShardedWaits::on_map_changed() {
  std::vector<Waiter*> moved;
  for (const auto& [place, waiter] : all_) {
    if (waiter->link.waits && has_moved(*waiter)) {
      moved.push_back(waiter);
    }
  }
  for (Waiter* waiter : moved) {
    wait(*waiter);
  }
}

void ShardedWaits::wake_unroutable() {
  std::vector<Waiter*> lost;
  for (const auto& [place, waiter] : all_) {
    if (place.first.is_none() && !waiter->link.is_cross_shard_wait &&
        std::exchange(waiter->link.waits, false)) {
      lost.push_back(waiter);
    }
  }
  for (Waiter* waiter : lost) {
    waiter->on_wakeup(0);
  }
}

}  // namespace ostraka::router
