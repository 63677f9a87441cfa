#include "routing/router/blocking/sharded_waits.h"

#include "codec/cluster/position.h"
#include "routing/router/sharded/shard_routers.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::router {

// The other parts stay until the parent leaves, because one may still report a wrong type.
void ShardedWaits::Part::on_wakeup(std::size_t key) {
  parent->link.saw_wrong_type = parent->link.saw_wrong_type || link.saw_wrong_type;
  if (std::exchange(parent->link.waits, false)) {
    parent->on_wakeup(keys[key]);  // may destroy this part
  }
}

model::ShardId ShardedWaits::shard_of(const WaitRequest& wait_request, std::size_t key) const {
  const ShardMap& map = context_.map();
  const model::KeyspaceRecord* keyspace = map.keyspace(wait_request.keyspace);
  if (keyspace == nullptr) {
    return {};
  }
  std::string position;
  codec::append_position(position, keyspace->partition, wait_request.keys[key]);
  const model::ShardRecord* shard = map.find(keyspace->id, position);
  return shard == nullptr ? model::ShardId() : shard->id;
}

bool ShardedWaits::are_all_keys_in(const WaitRequest& wait_request, model::ShardId shard) const {
  for (std::size_t key = 0; key < wait_request.keys.size(); ++key) {
    if (shard_of(wait_request, key) != shard) {
      return false;
    }
  }
  return true;
}

void ShardedWaits::wait(Waiter& waiter) {
  leave(waiter);
  const model::ShardId shard = shard_of(waiter.wait_request, 0);
  if (!shard.is_none() && are_all_keys_in(waiter.wait_request, shard)) {
    context_.routers.at(shard).wait(waiter);
    waiter.link.shard = shard;
  } else {
    waiter.link = {.number = ++last_without_shard_, .shard = {}, .waits = true};
    waiter.link.is_cross_shard_wait = wait_cross_shard(waiter);
  }
  all_[{waiter.link.shard, waiter.link.number}] = &waiter;
  if (waiter.link.shard.is_none() && !waiter.link.is_cross_shard_wait) {
    context_.executor.post(guard_.wrap([this] { wake_unroutable(); }));
  }
}

bool ShardedWaits::wait_cross_shard(Waiter& waiter) {
  const WaitRequest& wait_request = waiter.wait_request;
  Parts parts;
  for (std::size_t key = 0; key < wait_request.keys.size(); ++key) {
    Part& part = parts[shard_of(wait_request, key)];
    part.keys.push_back(key);
    part.wait_request.keys.push_back(wait_request.keys[key]);
    if (!wait_request.marks.empty()) {
      part.wait_request.marks.push_back(wait_request.marks[key]);
    }
  }
  if (parts.contains(model::ShardId())) {
    return false;
  }
  for (auto& [shard, part] : parts_[waiter.link.number] = std::move(parts)) {
    part.parent = &waiter;
    part.wait_request.keyspace = wait_request.keyspace;
    part.wait_request.type = wait_request.type;
    part.wait_request.since = wait_request.since;
    part.wait_request.is_new = wait_request.is_new;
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
    return !are_all_keys_in(waiter.wait_request, waiter.link.shard);
  }
  return !std::ranges::all_of(parts_.at(waiter.link.number), [this](const auto& part) {
    return are_all_keys_in(part.second.wait_request, part.first);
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
