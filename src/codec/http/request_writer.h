// A writer for HTTP/1.1 requests to JSON APIs (RFC 9112). Threads: pure functions.
#pragma once

#include <string>
#include <string_view>

namespace ostraka::codec {

// The fields are written as they are, so only the body may contain line breaks.
struct HttpClientRequest {
  std::string_view method;
  std::string_view path;
  std::string_view host;
  std::string_view authorization = {};  // empty: no such header
  std::string_view body = {};           // JSON; empty for GET
  bool keep_alive = true;
};

[[nodiscard]] std::string write_http_request(const HttpClientRequest& request);

}  // namespace ostraka::codec
