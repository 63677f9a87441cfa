#include "cli/client/http_client.h"

#include "cli/client/socket.h"
#include "codec/http/request_writer.h"

#include <optional>
#include <utility>

namespace ostraka::client {

namespace {

// A proxy may add many headers, and may omit the length.
codec::HttpResponseOptions response_options(const HttpCall& call) {
  return {.limits = {.head_bytes_max = 1U << 20,
                     .headers_max = 1000,
                     .body_bytes_max = call.answer_bytes_max},
          .allows_body_until_close = true};
}

base::Result<HttpAnswer> read_http_answer(Socket& socket, const HttpCall& call) {
  codec::HttpResponseParser parser(response_options(call));
  for (std::string received;;) {
    if (const base::Status more = socket.read_some(received); !more.has_value()) {
      if (std::optional<HttpAnswer> answer = parser.finish()) {
        return *std::move(answer);
      }
      return std::unexpected(more.error());
    }
    base::ByteView rest = received;
    base::Result<std::optional<HttpAnswer>> answer = parser.next(rest);
    if (!answer.has_value()) {
      const base::ErrorCode code = answer.error().code;
      return base::fail(
          code, code == base::ErrorCode::too_large ? "the HTTP response" : "not an HTTP response");
    }
    if (answer->has_value()) {
      return std::move(**answer);
    }
    received.erase(0, received.size() - rest.size());
  }
}

base::Result<Socket> send_http_request(const std::string& endpoint, const HttpCall& call,
                                       base::Duration limit) {
  OSTRAKA_ASSIGN(Socket socket, Socket::connect(endpoint, limit, call.tls));
  const std::string authorization = call.password.empty() ? call.token : "Bearer " + call.password;
  const std::string request = codec::write_http_request({.method = call.method,
                                                         .path = call.path,
                                                         .host = endpoint,
                                                         .authorization = authorization,
                                                         .body = call.body,
                                                         .keep_alive = false});
  // A server that has rejected the client's certificate has left the reason to be read.
  if (base::Status sent = socket.write(request);
      !sent.has_value() && sent.error().code != base::ErrorCode::connection_closed) {
    return std::unexpected(std::move(sent).error());
  }
  return socket;
}

}  // namespace

base::Result<HttpAnswer> http_call(const std::string& endpoint, const HttpCall& call,
                                   base::Duration limit) {
  OSTRAKA_ASSIGN(Socket socket, send_http_request(endpoint, call, limit));
  return read_http_answer(socket, call);
}

base::Result<HttpStream> HttpStream::open(const std::string& endpoint, const HttpCall& call,
                                          base::Duration limit) {
  HttpStream stream;
  OSTRAKA_ASSIGN(stream.socket_, send_http_request(endpoint, call, limit));
  stream.parser_ = std::make_unique<codec::HttpResponseParser>(response_options(call));
  return stream;
}

base::Status HttpStream::read(std::string& body, base::Duration limit) {
  if (has_ended_) {
    return base::fail(base::ErrorCode::connection_closed, "the HTTP response has ended");
  }
  socket_.set_limit(limit);
  OSTRAKA_TRY(socket_.read_some(received_));
  base::ByteView rest = received_;
  OSTRAKA_ASSIGN(const std::optional<HttpAnswer> whole, parser_->next(rest));
  received_.erase(0, received_.size() - rest.size());
  has_ended_ = whole.has_value();
  if (has_ended_ && whole->status != 200) {
    return base::fail(base::ErrorCode::connection_closed,
                      "HTTP status " + std::to_string(whole->status) + ": " + whole->body);
  }
  body += has_ended_ ? whole->body : parser_->drain();
  return {};
}

}  // namespace ostraka::client
