#include "sim/invariants/progress.h"

#include <fmt/format.h>

#include <cstdint>
#include <utility>

namespace ostraka::sim {
namespace {

constexpr base::Duration kProgressPoll = base::Duration::milliseconds(20);

struct Progress {
  const Workload* workload;
  std::string name;
  base::Duration limit;
  base::Instant until;
  base::Instant last_write;
  std::uint64_t writes = 0;
};

void poll_progress(World& world, Progress progress) {
  if (const std::uint64_t writes = progress.workload->writes_ok(); writes != progress.writes) {
    progress.writes = writes;
    progress.last_write = world.now();
  }
  if (world.now() - progress.last_write > progress.limit) {
    world.fail(fmt::format("I-L1: no write of the workload {} was acknowledged for {} ms{}",
                           progress.name, progress.limit.as_milliseconds(),
                           world.shard_inspector().cluster_info()));
  } else if (world.now() < progress.until) {
    world.scheduler().schedule(
        world.now() + kProgressPoll, sim_ports::OwnerId{},
        [&world, next = std::move(progress)] { poll_progress(world, next); });
  }
}

}  // namespace

void watch_progress(World& world, const Workload& workload, std::string name, base::Duration limit,
                    base::Duration span) {
  poll_progress(world, {.workload = &workload,
                        .name = std::move(name),
                        .limit = limit,
                        .until = world.now() + span,
                        .last_write = world.now()});
}

}  // namespace ostraka::sim
