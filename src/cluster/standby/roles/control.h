// What the handlers of requests share: the agent, waiting, and calls that belong to no run.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/standby/roles/agent.h"
#include "cluster/standby/roles/control_messages.h"
#include "cluster/standby/roles/host.h"
#include "cluster/standby/roles/peer_call.h"
#include "port/task/task.h"
#include "routing/router/shard_client.h"

#include <functional>
#include <string>
#include <vector>

namespace ostraka::standby {

class Control {
 public:
  explicit Control(const Host& given) : host(given) {}

  // As PeerCall::send().
  port::Task<base::Result<ControlReply>> call(std::vector<std::string> addresses,
                                              ControlRequest request, base::Duration limit) const;
  // False if the limit passes first. The condition is polled, because role changes are rare and
  // short.
  port::Task<bool> wait_for(base::Duration limit, std::function<bool()> condition) const;
  // The status after a linearizable read. It waits briefly for a run that is starting.
  port::Task<base::Result<Status>> current_status() const;

  const Host& host;
  Agent agent{host};
  const router::ShardClient client{host.router};
};

}  // namespace ostraka::standby
