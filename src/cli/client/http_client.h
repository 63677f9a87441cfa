// One HTTP request to a node, blocking.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/http/response_parser.h"
#include "platform/tls/credentials.h"

#include <cstddef>
#include <cstdint>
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

}  // namespace ostraka::client
