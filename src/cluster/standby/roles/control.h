// What the handlers of requests share: the agent, waiting, and calls that belong to no run.
//
// Threads: one reactor. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/standby/roles/agent.h"
#include "cluster/standby/roles/control_messages.h"
#include "cluster/standby/roles/host.h"
#include "cluster/standby/roles/peer_call.h"
#include "cluster/standby/roles/waiters.h"
#include "routing/router/callback_client.h"

#include <functional>
#include <list>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::standby {

// Only its first call counts (Waiters::within()).
template <typename Value>
using Answer = std::function<void(base::Result<Value>)>;

class Control {
 public:
  explicit Control(const Host& given) : host(given) {}

  // As PeerCall::send().
  void call(std::vector<std::string> addresses, const ControlRequest& request, base::Duration limit,
            PeerCall::OnReply on_reply);
  // The status after a linearizable read. It waits briefly for a run that is starting.
  void current_status(Callback<Status> on_status);

  // Continues with `then`, or gives the error to `answer`.
  template <typename Value, typename Then>
  void change(Decide decide, Answer<Value> answer, Then then) {
    agent.change(std::move(decide), [answer = std::move(answer), then = std::move(then)](
                                        const base::Result<RoleRecord>& record) mutable {
      if (record.has_value()) {
        then(*record);
      } else {
        answer(std::unexpected(record.error()));
      }
    });
  }

  const Host& host;
  Agent agent{host};
  Waiters waiters{host.executor};
  router::CallbackClient client{host.executor, host.router};

 private:
  std::list<PeerCall> calls_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::standby
