// A call in gRPC's own encoding: length-prefixed messages, and the status in trailers.
#include "gateway/grpc/internal/grpc_wire.h"
#include "gateway/grpc/internal/server_call.h"

#include <array>
#include <string>
#include <utility>

namespace ostraka::gateway::grpc {
namespace {

class GrpcCall final : public ServerCall {
 public:
  using ServerCall::ServerCall;
  ~GrpcCall() override { destroy_handler(); }

 private:
  [[nodiscard]] NextMessage next_request(base::ByteView& in, bool /*is_last*/) override {
    return take_message(in, context().options.message_bytes_max);
  }

  void write_message(base::ByteView message) override {
    if (!std::exchange(has_begun_, true)) {
      exchange().begin(kGrpcContentType);
    }
    const std::array<char, kPrefixBytes> prefix = message_prefix(message.size());
    exchange().write({prefix.data(), prefix.size()}, message);
  }

  void write_status(const Status& status) override {
    if (!has_begun_) {
      exchange().respond(grpc_status_response(status));
      return;
    }
    status_message_ = encode_status_message(status.message);
    trailers_ = {{{"grpc-status", encode_code(status.code)}, {"grpc-message", status_message_}}};
    exchange().end(std::span(trailers_).first(status_message_.empty() ? 1 : 2));
  }

  bool has_begun_ = false;
  std::string status_message_;
  std::array<port::Http2Header, 2> trailers_;
};

}  // namespace

std::unique_ptr<ServerCall> make_grpc_call(Exchange& exchange, const ServedMethod& method) {
  return std::make_unique<GrpcCall>(exchange, method);
}

codec::HttpResponse grpc_status_response(const Status& status) {
  return {.content_type = std::string(kGrpcContentType),
          .headers = {{"grpc-status", std::string(encode_code(status.code))},
                      {"grpc-message", encode_status_message(status.message)},
                      {"grpc-accept-encoding", "identity"}}};
}

}  // namespace ostraka::gateway::grpc
