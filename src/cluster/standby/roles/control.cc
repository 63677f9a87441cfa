#include "cluster/standby/roles/control.h"

namespace ostraka::standby {
namespace {

constexpr base::Duration kRunStartLimit = base::Duration::milliseconds(500);

}  // namespace

void Control::call(std::vector<std::string> addresses, const ControlRequest& request,
                   base::Duration limit, PeerCall::OnReply on_reply) {
  const auto call = calls_.emplace(calls_.end(), host, std::move(addresses));
  call->send(request, limit,
             [this, call, then = std::move(on_reply)](base::Result<ControlReply> reply) mutable {
               calls_.erase(call);
               then(std::move(reply));
             });
}

void Control::current_status(Callback<Status> on_status) {
  host.directory.read([this, alive = std::weak_ptr<bool>(alive_), done = std::move(on_status)](
                          const base::Result<cluster::ReadDirectory>& now) mutable {
    if (alive.expired()) {
      return;
    }
    if (!now.has_value()) {
      done(std::unexpected(now.error()));
      return;
    }
    host.refresh_routes();
    // The next leader may have answered the read. If this node's replica is damaged or lags, its
    // copy of the directory could show a role that the cluster has given up.
    if (host.router.map().directory().standby != now->directory.standby) {
      done(agent.describe(now->directory));
      return;
    }
    waiters.until([this] { return !agent.is_starting(); }, kRunStartLimit,
                  [this, done = std::move(done)]() mutable { done(agent.describe()); });
  });
}

}  // namespace ostraka::standby
