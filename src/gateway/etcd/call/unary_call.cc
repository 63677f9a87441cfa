#include "gateway/etcd/call/unary_call.h"

#include "gateway/etcd/auth/caller.h"

namespace ostraka::gateway::etcd_api {

void UnaryCall::on_message(base::ByteView message) {
  if (message.size() > context_.options.request_bytes_max) {
    ++context_.stats.refused;
    fail(etcd::Error::request_too_large);
    return;
  }
  caller_ = caller_of(call_, context_.executor.wall_now());
  run(message);
}

void UnaryCall::send(etcd::CommandKind kind, base::ByteView request,
                     KeyspaceClient::OnOutcome on_outcome, ReadMode mode) {
  command_ = context_.client.send({.kind = kind, .caller = caller_, .request = request},
                                  std::move(on_outcome), mode);
}

void UnaryCall::respond_encoded(base::ByteView response) {
  call_.send(response);
  call_.finish({});
}

void UnaryCall::fail(const grpc::Status& status) { call_.finish(status); }

void UnaryCall::fail_malformed_request() { fail(etcd::Error::malformed); }

void UnaryCall::fail_malformed_reply() { fail(status_of_malformed_reply()); }

}  // namespace ostraka::gateway::etcd_api
