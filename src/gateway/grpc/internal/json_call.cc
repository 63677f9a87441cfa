// A call through the JSON gateway. Its messages are transcoded, so the handler sees protobuf.
#include "gateway/grpc/internal/json_wire.h"
#include "gateway/grpc/internal/server_call.h"

#include <string>
#include <utility>

namespace ostraka::gateway::grpc {
namespace {

class JsonCall final : public ServerCall {
 public:
  using ServerCall::ServerCall;
  ~JsonCall() override { destroy_handler(); }

  // HTTP clients send metadata other than `authorization` with a prefix.
  [[nodiscard]] std::string_view metadata(std::string_view name) const override {
    const std::string_view value = ServerCall::metadata(name);
    return value.empty() ? ServerCall::metadata("grpc-metadata-" + std::string(name)) : value;
  }

 private:
  [[nodiscard]] NextMessage next_request(base::ByteView& in, bool is_last) override;
  [[nodiscard]] NextMessage take_whole_body(base::ByteView& in, bool is_last) const;
  void write_message(base::ByteView message) override;
  void write_status(const Status& status) override;
  void begin_stream();

  JsonSplitter splitter_;
  std::string request_;   // the latest message, as protobuf
  std::string response_;  // of a unary call; it waits for the status, which selects the HTTP status
  bool has_begun_ = false;
};

NextMessage JsonCall::take_whole_body(base::ByteView& in, bool is_last) const {
  if (in.size() > context().json_bytes_max()) {
    return std::unexpected(json_too_large(context().json_bytes_max()));
  }
  if (!is_last) {
    return std::nullopt;
  }
  const base::ByteView body = skip_json_space(std::exchange(in, {}));
  return body.empty() ? "{}" : body;
}

NextMessage JsonCall::next_request(base::ByteView& in, bool is_last) {
  request_.clear();
  request_.shrink_to_fit();
  NextMessage json = method().streams_requests
                         ? splitter_.take_object(in, context().json_bytes_max())
                         : take_whole_body(in, is_last);
  if (!json.has_value() || !json->has_value()) {
    return json;
  }
  base::Result<std::string> request = method().request_from_json(**json);
  if (!request.has_value()) {
    return std::unexpected(Status{Code::invalid_argument, request.error().context});
  }
  if (request->size() > context().options.message_bytes_max) {
    return std::unexpected(message_too_large(request->size(), context().options.message_bytes_max));
  }
  request_ = std::move(*request);
  return base::ByteView(request_);
}

void JsonCall::begin_stream() {
  if (!std::exchange(has_begun_, true)) {
    exchange().begin(kJsonContentType);
  }
}

void JsonCall::write_message(base::ByteView message) {
  base::Result<std::string> json = method().response_to_json(message);
  if (!json.has_value()) {
    finish({Code::internal, "the response has no JSON form: " + json.error().context});
  } else if (method().streams_responses) {
    begin_stream();
    exchange().write(R"({"result":)", json->append("}\n"));
  } else {
    response_ = std::move(*json);
  }
}

void JsonCall::write_status(const Status& status) {
  const bool is_stream = method().streams_responses;
  if (status.code == Code::ok && is_stream) {
    begin_stream();
    exchange().end({});
  } else if (status.code == Code::ok) {
    exchange().respond(
        {.content_type = std::string(kJsonContentType), .body = std::exchange(response_, {})});
  } else if (has_begun_) {
    exchange().write({}, json_stream_error(status));
    exchange().end({});
  } else {
    codec::HttpResponse response = json_error(http_status_of(status.code), status);
    if (is_stream) {
      response.body = json_stream_error(status);
    }
    exchange().respond(response);
  }
}

}  // namespace

std::unique_ptr<ServerCall> make_json_call(Exchange& exchange, const ServedMethod& method) {
  return std::make_unique<JsonCall>(exchange, method);
}

}  // namespace ostraka::gateway::grpc
