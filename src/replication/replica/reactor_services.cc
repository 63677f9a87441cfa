#include "replication/replica/reactor_services.h"

namespace ostraka::replica {

ReactorServices::ReactorServices(const Environment& environment)
    : group_commit(environment.executor, environment.options),
      leases(environment.executor, environment.peers, clocks, environment.protocol),
      fence({environment.self, environment.executor, environment.peers, environment.members},
            environment.clock_offset_max),
      executor_(environment.executor),
      clock_difference_per_mille_(environment.options.clock_difference_per_mille) {}

void ReactorServices::on_probe_reply(model::NodeId from, const ReadIndexReply& reply) {
  if (reply.kind == ReadIndexKind::clock && ClockFence::is_own(reply.ticket)) {
    fence.on_clock(from, reply.ticket, reply.wall);
  } else if (reply.kind == ReadIndexKind::monotonic_clock) {
    clocks.on_reply(from, reply, executor_.now(), clock_difference_per_mille_);
  } else if (reply.kind == ReadIndexKind::promise) {
    leases.on_promise(from, reply.ticket, reply.generation);
  }
}

void ReactorServices::stop() {
  leases.stop();
  fence.stop();
}

}  // namespace ostraka::replica
