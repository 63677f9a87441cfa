#include "gateway/etcd/call/service.h"

namespace ostraka::gateway::etcd_api {
namespace {

class FinishedCall final : public grpc::CallHandler {
 public:
  void on_message(base::ByteView /*message*/) override {}
};

}  // namespace

std::unique_ptr<grpc::CallHandler> refuse_call(grpc::Call& call, const grpc::Status& status) {
  call.finish(status);
  return std::make_unique<FinishedCall>();
}

StartCall unimplemented(const std::string& advice) {
  const grpc::Status status{.code = grpc::Code::unimplemented, .message = "ostraka: " + advice};
  return [status](grpc::Call& call) { return refuse_call(call, status); };
}

}  // namespace ostraka::gateway::etcd_api
