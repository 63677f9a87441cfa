#include "sim/workloads/txn/snapshot_workload.h"

#include "codec/cluster/position.h"

#include <fmt/format.h>

#include <algorithm>

namespace ostraka::sim::internal {

void SnapshotWorkload::act(std::size_t at) {
  const std::size_t place = prng_.below(options_.keys);
  const Key key = key_at(place);
  std::string position;
  codec::append_position(position, world_.shard_inspector().partition_of(key.database), key.name);
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::mvcc_status, .keyspace = keyspace_of(key), .key = position});
  ask_router(std::move(command),
             [this, at, place, before = latest_[place]](const base::Result<std::string>& results) {
               if (const auto status = codec::read_mvcc_status(results.value_or(std::string()))) {
                 check(place, before, status->now);
               }
               next(at);
             });
}

void SnapshotWorkload::check(std::size_t place, codec::Timestamp before, codec::Timestamp told) {
  ++ok_;
  latest_[place] = std::max(latest_[place], told);
  if (told < before) {
    world_.fail(fmt::format("I-T2: the moment of {} went back by {} µs", key_at(place).name,
                            before - told));
  }
  if (const std::int64_t ahead_ms = (told / codec::kTimestampsPerMs) - true_ms();
      ahead_ms > ahead_ms_max_) {
    world_.fail(fmt::format("I-T2: the moment of {} is {} ms ahead", key_at(place).name, ahead_ms));
  }
}

std::string SnapshotWorkload::judge() {
  return std::ranges::count(latest_, 0) == 0 ? "" : "I-T2: a shard has never told a moment";
}

}  // namespace ostraka::sim::internal
