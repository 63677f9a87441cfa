#include "cli/client/http_client.h"

#include "cli/client/socket.h"

#include <fmt/format.h>

#include <charconv>

namespace ostraka::client {

namespace {

constexpr std::string_view kHttp = "HTTP/1.";

// "HTTP/1.1 200 OK" gives 200.
int status_of(std::string_view head) {
  int status = 0;
  if (head.size() > 12 && head.starts_with(kHttp)) {
    std::from_chars(head.data() + 9, head.data() + 12, status);
  }
  return status;
}

}  // namespace

base::Result<HttpAnswer> http_call(const std::string& endpoint, const HttpCall& call,
                                   base::Duration limit) {
  OSTRAKA_ASSIGN(Socket socket, Socket::connect(endpoint, limit, call.tls));
  std::string request = fmt::format("{} {} HTTP/1.{}\r\nHost: {}\r\nConnection: close\r\n",
                                    call.method, call.path, call.is_http_1_0 ? 0 : 1, endpoint);
  if (!call.password.empty()) {
    request += fmt::format("Authorization: Bearer {}\r\n", call.password);
  } else if (!call.token.empty()) {
    request += fmt::format("Authorization: {}\r\n", call.token);
  }
  if (call.method != "GET") {
    request +=
        fmt::format("Content-Type: application/json\r\nContent-Length: {}\r\n", call.body.size());
  }
  request += "\r\n" + call.body;
  // A server that has rejected the client's certificate has left the reason to be read.
  if (base::Status sent = socket.write(request);
      !sent.has_value() && sent.error().code != base::ErrorCode::connection_closed) {
    return std::unexpected(std::move(sent).error());
  }
  std::string answer;
  base::Status more;
  while (more.has_value()) {
    more = socket.read_some(answer);
    if (more.has_value() && !answer.starts_with(kHttp.substr(0, answer.size()))) {
      return base::fail(base::ErrorCode::malformed, "not an HTTP response");
    }
    if (answer.size() > call.answer_bytes_max) {
      return base::fail(base::ErrorCode::too_large, "the HTTP response");
    }
  }
  const std::size_t end = answer.find("\r\n\r\n");
  const int status = status_of(answer);
  if (end == std::string::npos || status == 0) {
    if (end == std::string::npos) {
      return std::unexpected(std::move(more).error());
    }
    return base::fail(base::ErrorCode::malformed, "not an HTTP response");
  }
  return HttpAnswer{.status = status, .body = answer.substr(end + 4)};
}

}  // namespace ostraka::client
