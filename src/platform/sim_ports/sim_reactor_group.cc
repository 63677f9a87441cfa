#include "platform/sim_ports/sim_reactor_group.h"

#include "base/assert.h"

#include <algorithm>
#include <utility>

namespace ostraka::sim_ports {
namespace {

constexpr std::int64_t kMessageMicrosecondsMax = 30;
// Sometimes the receiver is in a long turn, or the system has given its core to another thread.
constexpr std::uint32_t kLateMessageOneIn = 64;
constexpr std::int64_t kLateMessageMicrosecondsMax = 3000;

}  // namespace

SimReactorGroup::SimReactorGroup(SimExecutor& main, SimNetwork& network, std::size_t size,
                                 std::uint64_t seed)
    : network_(network), prng_(seed), members_{{.executor = &main}} {
  while (members_.size() < size) {
    members_.push_back({.executor = &main.add_reactor(prng_.next())});
  }
}

SimExecutor& SimReactorGroup::executor(std::size_t reactor) {
  return *members_.at(reactor).executor;
}

void SimReactorGroup::send(std::size_t to, port::Closure message) {
  Member& receiver = members_.at(to);
  const std::int64_t longest =
      prng_.chance(1, kLateMessageOneIn) ? kLateMessageMicrosecondsMax : kMessageMicrosecondsMax;
  const base::Duration delay = base::Duration::microseconds(prng_.between(1, longest));
  receiver.last_arrival =
      std::max(receiver.last_arrival, receiver.executor->scheduler().now() + delay);
  receiver.executor->run_at(receiver.last_arrival, std::move(message), "message");
}

void SimReactorGroup::hand_over(std::unique_ptr<port::Stream> accepted, std::size_t to,
                                port::Network::OnAccept on_arrival) {
  OSTRAKA_ASSERT(may_use(port::kMainReactor) && to != port::kMainReactor,
                 "the main reactor hands streams to the other reactors");
  SimNetwork::move_stream(*accepted, executor(to));
  send(to, [stream = std::move(accepted), call = std::move(on_arrival)]() mutable {
    call(std::move(stream));
  });
}

// Events run one at a time, so the other reactors are already between two callbacks.
void SimReactorGroup::stop_others() {
  OSTRAKA_ASSERT(may_use(port::kMainReactor), "only the main reactor may stop the others");
  SimExecutor& main = executor(port::kMainReactor);
  if (stop_depth_++ == 0) {
    ++stops_;
    main.scheduler().stop_other_reactors(main.owner());
  }
}

void SimReactorGroup::resume_others() {
  OSTRAKA_ASSERT(stop_depth_ > 0, "the other reactors are stopped");
  SimExecutor& main = executor(port::kMainReactor);
  if (--stop_depth_ == 0) {
    main.scheduler().resume_other_reactors(main.owner());
  }
}

bool SimReactorGroup::may_use(std::size_t reactor) const {
  return reactor < size() && members_[reactor].executor->may_use();
}

}  // namespace ostraka::sim_ports
