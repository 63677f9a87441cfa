#include "gateway/etcd/call/status_call.h"

namespace ostraka::gateway::etcd_api {

void StatusCall::read_status(etcd::CommandKind check, ReadMode mode) {
  auto on_status_read = [this](const Outcome& outcome) {
    if (etcd::StoreStatus status; unpack(outcome, status)) {
      status.header.revision = context().client.highest_revision();  // the replica may be behind
      on_status(status);
    }
  };
  auto on_checked = [this, check, mode, on_status_read](const Outcome& outcome) {
    if (outcome.ok()) {
      send(etcd::CommandKind::status, {}, on_status_read, mode);
    } else if (outcome.error != etcd::Error::none && mode == ReadMode::replica &&
               context().host.has_leader()) {
      // The local replica may not know a user that was just added.
      read_status(check, ReadMode::leader);
    } else {
      fail(outcome.status);
    }
  };
  send(check, {}, on_checked, mode);
}

}  // namespace ostraka::gateway::etcd_api
