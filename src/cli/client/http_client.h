// One HTTP request, blocking.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cli/client/socket.h"
#include "codec/http/response_parser.h"
#include "platform/tls/credentials.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

namespace ostraka::client {

using HttpAnswer = codec::HttpReply;

struct HttpCall {
  std::string method = "GET";
  std::string path;
  std::string body = {};
  std::string password = {};              // sent as a bearer token when not empty
  const tls::Credentials* tls = nullptr;  // null: plaintext
  std::string token = {};                 // sent as the whole Authorization header when not empty
  std::size_t answer_bytes_max = SIZE_MAX;
};

// If the connection ends early, the body is truncated, so the caller must validate it.
// Errors: connection_refused, connection_closed, deadline_exceeded, malformed, too_large.
[[nodiscard]] base::Result<HttpAnswer> http_call(const std::string& endpoint, const HttpCall& call,
                                                 base::Duration limit);

// A request whose response body arrives over time.
class HttpStream {
 public:
  [[nodiscard]] static base::Result<HttpStream> open(const std::string& endpoint,
                                                     const HttpCall& call, base::Duration limit);
  // Appends the bytes of the body that arrive next, possibly none. Errors: deadline_exceeded (the
  // stream stays usable), connection_closed (with a refusal's text), malformed, too_large.
  [[nodiscard]] base::Status read(std::string& body, base::Duration limit);

 private:
  Socket socket_;
  std::unique_ptr<codec::HttpResponseParser> parser_;
  std::string received_;
  bool has_ended_ = false;
};

}  // namespace ostraka::client
