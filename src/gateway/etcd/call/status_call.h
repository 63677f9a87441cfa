// The base class for calls that the node answers by itself: it checks the caller and reads the
// store's status, which supplies the header. Threads: one reactor.
#pragma once

#include "codec/etcd/command.h"
#include "codec/etcd/internal_messages.h"
#include "gateway/etcd/call/keyspace_client.h"
#include "gateway/etcd/call/unary_call.h"

namespace ostraka::gateway::etcd_api {

class StatusCall : public UnaryCall {
 public:
  using UnaryCall::UnaryCall;

 protected:
  // `check` is check_user or check_admin. Leads to on_status(), or fails the call. In the
  // mode `replica`, a node with a replica answers even without a leader.
  void read_status(etcd::CommandKind check, ReadMode mode);
  virtual void on_status(const etcd::StoreStatus& status) = 0;
};

}  // namespace ostraka::gateway::etcd_api
