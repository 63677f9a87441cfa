#include "replication/replica/quiescence/node_leases.h"

#include "model/shard.h"
#include "protocol/core/reads/lease.h"
#include "replication/replica/clock/suspend_detector.h"
#include "replication/replica/driver/timer_alignment.h"
#include "replication/replica/reads/read_index_frame.h"

#include <string>

namespace ostraka::replica {
namespace {

// Longer: idle nodes keep renewing. Shorter: more of the rare reads wake their shard.
constexpr base::Duration kLeaseKeptFor = base::Duration::seconds(10);

}  // namespace

NodeLeases::NodeLeases(port::Executor& executor, Peers& peers, NodeClocks& clocks,
                       const protocol::Settings& settings)
    : executor_(executor),
      peers_(peers),
      clocks_(clocks),
      length_(protocol::lease_of_leader(settings)),
      interval_(settings.heartbeat_interval),
      watch_(std::make_unique<SuspendDetector>(settings.lease)),
      timer_(executor.make_timer([this] { tick(); })) {}

NodeLeases::~NodeLeases() = default;

bool NodeLeases::holds(model::NodeId node, std::uint64_t generation) {
  const base::Instant now = watch_clock();
  const auto [at, is_new] = leases_.try_emplace(node);
  Lease& lease = at->second;
  lease.needed_at = now;
  if (is_new) {
    lease.first_asked_at = now;
    ask(node, now);
    if (leases_.size() == 1) {
      timer_->arm(now + interval_);
    }
  }
  return lease.generation == generation && now < lease.until && watch_->steady_from() <= now;
}

void NodeLeases::on_promise(model::NodeId from, std::uint64_t ticket, std::uint64_t generation) {
  const auto found = leases_.find(from);
  const auto asked = base::Instant::from_nanoseconds(static_cast<std::int64_t>(ticket));
  // Accept only replies to requests that were sent while the clock was watched for stalls.
  if (found != leases_.end() && asked >= found->second.first_asked_at && asked <= executor_.now() &&
      asked + length_ > found->second.until) {
    found->second.generation = generation;
    found->second.until = asked + length_;
  }
}

void NodeLeases::stop() {
  leases_.clear();
  timer_->disarm();
}

// A machine that was suspended must not keep using its earlier lease.
base::Instant NodeLeases::watch_clock() {
  const auto sample = [this] { return ClockSample{executor_.now(), executor_.wall_now()}; };
  const ClockSample first = sample();
  // The two clocks are not read atomically. Sample again, so that a preemption is not a gap.
  if (watch_->shows_gap(first) && watch_->shows_gap(sample())) {
    watch_->note_gap(sample());
  } else {
    watch_->note(first);
  }
  return first.now;
}

// Every node has a meta shard replica, which answers. The next request covers for a lost one.
void NodeLeases::ask(model::NodeId node, base::Instant now) {
  const auto send = [&](ReadIndexKind kind) {
    ReadIndexRequest request;
    request.kind = kind;
    request.ticket = static_cast<std::uint64_t>(now.as_nanoseconds());
    std::string frame;
    encode(request, frame);
    static_cast<void>(peers_.send_read_index_request(model::kMetaShard, node, frame));
  };
  // A promise counts only while that node's clock is known to run at the local rate.
  if (clocks_.should_probe(node, now)) {
    send(ReadIndexKind::monotonic_clock);
  }
  send(ReadIndexKind::promise);
}

void NodeLeases::tick() {
  const base::Instant now = watch_clock();
  std::erase_if(leases_,
                [now](const auto& each) { return now - each.second.needed_at > kLeaseKeptFor; });
  for (const auto& [node, lease] : leases_) {
    ask(node, now);
  }
  if (!leases_.empty()) {
    timer_->arm(align_deadline(now, now + interval_));
  }
}

}  // namespace ostraka::replica
