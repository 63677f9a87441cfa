// The handler of a LeaseKeepAlive stream.
//
// Each renewal is a write, and is answered only once it is committed. Renewals are pipelined,
// because a client renews all its leases over one stream. The stream pauses while too many are in
// flight or the client does not read. Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "codec/etcd/command.h"
#include "gateway/etcd/call/context.h"
#include "gateway/etcd/call/keyspace_client.h"
#include "gateway/etcd/call/pending.h"
#include "gateway/grpc/call.h"

#include <cstdint>
#include <map>

namespace ostraka::gateway::etcd_api {

class KeepAliveStream final : public grpc::CallHandler {
 public:
  KeepAliveStream(Context& context, grpc::Call& call);

  void on_message(base::ByteView message) override;
  void on_half_close() override;
  void on_writable() override { update_flow(); }

 private:
  void on_renewed(const Outcome& outcome);
  void update_flow();
  void end(const grpc::Status& status);

  Context& context_;
  grpc::Call& call_;
  // As of the start of the stream, so that the expiry of its token does not end the leases.
  etcd::Caller caller_;
  std::uint64_t last_renewal_ = 0;
  std::map<std::uint64_t, Pending> renewals_;  // in flight
  bool is_paused_ = false;
  bool is_half_closed_ = false;
};

}  // namespace ostraka::gateway::etcd_api
