#include "cluster/standby/roles/control.h"

#include "port/task/wait.h"

#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kRunStartLimit = base::Duration::milliseconds(500);
// Short, because clients cannot write while a switchover waits.
constexpr base::Duration kConditionPollPause = base::Duration::milliseconds(4);

}  // namespace

port::Task<base::Result<ControlReply>> Control::call(std::vector<std::string> addresses,
                                                     ControlRequest request,
                                                     base::Duration limit) const {
  PeerCall peer(host, std::move(addresses));
  co_return co_await peer.send(request, limit);
}

port::Task<bool> Control::wait_for(base::Duration limit, std::function<bool()> condition) const {
  const base::Instant deadline = host.executor.now() + limit;
  co_await port::delay({});  // an agent that has just been woken acts first
  while (!condition()) {
    if (host.executor.now() >= deadline) {
      co_return false;
    }
    co_await port::delay(kConditionPollPause);
  }
  co_return true;
}

port::Task<base::Result<Status>> Control::current_status() const {
  OSTRAKA_CO_ASSIGN(const cluster::ReadDirectory now, co_await host.directory.read());
  host.refresh_routes();
  // The next leader may have answered the read. If this node's replica is damaged or lags, its
  // copy of the directory could show a role that the cluster has given up.
  if (host.router.map().directory().standby != now.directory.standby) {
    co_return agent.describe(now.directory);
  }
  co_await wait_for(kRunStartLimit, [this] { return !agent.is_starting(); });
  co_return agent.describe();
}

}  // namespace ostraka::standby
