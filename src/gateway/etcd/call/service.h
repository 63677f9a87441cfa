// How a service declares its methods. services.cc lists the services.
//
// The registry applies draining and the metadata `hasleader` to every method, streams included, so
// a handler needs no code for them. Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "etcd/api/messages.h"
#include "gateway/etcd/call/context.h"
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
};

// Starts a `Handler(context, call, arguments...)` for each call.
template <typename Handler, typename... Arguments>
[[nodiscard]] StartCall start(Context& context, Arguments... arguments) {
  return [&context, arguments...](grpc::Call& call) -> std::unique_ptr<grpc::CallHandler> {
    return std::unique_ptr<grpc::CallHandler>(new Handler(context, call, arguments...));
  };
}

// Ends each call with `status`.
[[nodiscard]] StartCall refuse(grpc::Status status);

// A unary method; set the `streams_` fields of the result for other methods. `json_path` starts
// with "/v3/", and the registry adds the same path under "/v3beta/". For example:
//
//   methods.push_back(method<etcd::PutRequest, etcd::PutResponse>(
//       "/etcdserverpb.KV/Put", "/v3/kv/put", start<PutCall>(context)));
template <typename Request, typename Response>
[[nodiscard]] grpc::Method method(const char* path, const char* json_path, StartCall start_call) {
  return {
      .path = path,
      .start = std::move(start_call),
      .json_paths = {json_path},
      .request_from_json = [](base::ByteView json) -> base::Result<std::string> {
        OSTRAKA_ASSIGN(const Request request, etcd::from_json<Request>(json));
        return etcd::encode(request);
      },
      .response_to_json = [](base::ByteView protobuf) -> base::Result<std::string> {
        OSTRAKA_ASSIGN(const Response response, etcd::decode<Response>(protobuf));
        return etcd::to_json(response);
      },
  };
}

}  // namespace ostraka::gateway::etcd_api
