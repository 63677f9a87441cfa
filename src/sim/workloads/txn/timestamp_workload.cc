#include "sim/workloads/txn/timestamp_workload.h"

#include "codec/cluster/position.h"

#include <fmt/format.h>

#include <algorithm>

namespace ostraka::sim::internal {

void MomentWorkload::act(std::size_t at) {
  const std::size_t place = prng_.below(options_.keys);
  const Key key = key_at(place);
  std::string position;
  codec::append_position(position, world_.pieces().partition_of(key.database), key.name);
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::past_status, .keyspace = keyspace_of(key), .key = position});
  ask_router(std::move(command),
             [this, at, place, before = latest_[place]](const base::Result<std::string>& results) {
               if (const auto status = codec::read_past_status(results.value_or(std::string()))) {
                 check(place, before, status->now);
               }
               next(at);
             });
}

void MomentWorkload::check(std::size_t place, codec::Moment before, codec::Moment told) {
  ++ok_;
  latest_[place] = std::max(latest_[place], told);
  if (told < before) {
    world_.fail(fmt::format("I-T2: the moment of {} went back by {} µs", key_at(place).name,
                            before - told));
  }
  if (const std::int64_t ahead_ms = (told / codec::kMomentsPerMs) - true_ms();
      ahead_ms > ahead_ms_max_) {
    world_.fail(fmt::format("I-T2: the moment of {} is {} ms ahead", key_at(place).name, ahead_ms));
  }
}

std::string MomentWorkload::judge() {
  return std::ranges::count(latest_, 0) == 0 ? "" : "I-T2: a shard has never told a moment";
}

}  // namespace ostraka::sim::internal
