#include "codec/http/request_writer.h"

namespace ostraka::codec {

std::string write_http_request(const HttpClientRequest& request) {
  std::string out(request.method);
  out.append(" ").append(request.path).append(" HTTP/1.1\r\n");
  const auto add_header = [&out](std::string_view name, std::string_view value) {
    out.append(name).append(": ").append(value).append("\r\n");
  };
  add_header("Host", request.host);
  if (!request.keep_alive) {
    add_header("Connection", "close");
  }
  if (!request.authorization.empty()) {
    add_header("Authorization", request.authorization);
  }
  if (request.method != "GET") {
    add_header("Content-Type", "application/json");
    add_header("Content-Length", std::to_string(request.body.size()));
  }
  out.append("\r\n").append(request.body);
  return out;
}

}  // namespace ostraka::codec
