// How a service declares its methods. services.cc lists the services.
//
// The registry applies draining and the metadata `hasleader` to every method, streams included, so
// a handler needs no code for them. Threads: one reactor.
#pragma once

#include "codec/etcd/command.h"
#include "codec/etcd/json.h"
#include "gateway/etcd/call/context.h"
#include "gateway/etcd/call/unary_call.h"
#include "gateway/grpc/call.h"

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::etcd_api {

using Methods = std::vector<grpc::Method>;
using StartCall = std::function<std::unique_ptr<grpc::CallHandler>(grpc::Call&)>;

// Outlives the handlers of its calls.
class Service {
 public:
  Service() = default;
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;
  virtual ~Service() = default;

  virtual void add_methods(Methods& methods) = 0;
  // Whether a call can stay open indefinitely. Draining ends such calls instead of awaiting them.
  [[nodiscard]] virtual bool may_wait(const grpc::Method& method) const {
    return method.streams_responses;
  }
};

// Starts a `Handler(context, call, arguments...)` for each call.
template <typename Handler, typename... Arguments>
[[nodiscard]] StartCall start(Context& context, Arguments... arguments) {
  return [&context, arguments...](grpc::Call& call) -> std::unique_ptr<grpc::CallHandler> {
    // make_unique would instantiate unique_ptr for each handler, which is slow to compile.
    return std::unique_ptr<grpc::CallHandler>(new Handler(context, call, arguments...));
  };
}

// Ends the call with `status`, and returns a handler that does nothing.
[[nodiscard]] std::unique_ptr<grpc::CallHandler> refuse_call(grpc::Call& call,
                                                             const grpc::Status& status);
// Ends each call with the code `unimplemented`. `advice` says what to use instead.
[[nodiscard]] StartCall unimplemented(const std::string& advice);

// A unary method; set the `streams_` fields of the result for other methods. `json_path` starts
// with "/v3/", and the registry adds the same path under "/v3beta/". For example:
//
//   methods.push_back(method<etcd::PutRequest, etcd::PutResponse>(
//       "/etcdserverpb.KV/Put", "/v3/kv/put", start<PutCall>(context)));
template <typename Request, typename Response>
[[nodiscard]] grpc::Method method(const char* path, const char* json_path, StartCall start_call) {
  grpc::Method made{.path = path, .start = std::move(start_call), .json_paths = {json_path}};
  made.request_from_json = &etcd::json_to_protobuf<Request>;
  made.response_to_json = &etcd::protobuf_to_json<Response>;
  return made;
}

// A unary method that is exactly one command.
template <typename Request, typename Response>
[[nodiscard]] grpc::Method forwarded_method(Context& context, const char* path,
                                            const char* json_path, etcd::CommandKind kind) {
  return method<Request, Response>(path, json_path,
                                   start<ForwardedCall<Request, Response>>(context, kind));
}

}  // namespace ostraka::gateway::etcd_api
