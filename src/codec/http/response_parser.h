// A parser for HTTP/1.0 and 1.1 responses (RFC 9112).
// Threads: value types, not shared.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/http/http.h"

#include <cstddef>
#include <optional>
#include <string>

namespace ostraka::codec {

struct HttpResponseOptions {
  HttpLimits limits = {};
  // Accepts a body that has neither a length nor chunks, and so ends with the connection. Such a
  // body cannot be told from a truncated body.
  bool allows_body_until_close = false;
};

struct HttpReply {
  int status = 0;
  std::string body = {};
  bool keeps_alive = false;
  friend bool operator==(const HttpReply&, const HttpReply&) = default;
};

class HttpResponseParser {
 public:
  explicit HttpResponseParser(const HttpResponseOptions& options = {})
      : options_(options), message_(options.limits) {}

  // Consumes bytes from the front of `in`. nullopt: more bytes are needed, and the rest of `in`
  // must be passed again. After an error the connection must be closed. Errors: malformed,
  // too_large.
  [[nodiscard]] base::Result<std::optional<HttpReply>> next(base::ByteView& in);
  // For a streamed response: removes what has arrived of a body without a length. A response with
  // another status than 200 keeps its body.
  [[nodiscard]] std::string drain();
  // After the connection has ended: the response as far as it has arrived, so its body may be
  // truncated. nullopt if its head is incomplete.
  [[nodiscard]] std::optional<HttpReply> finish();

 private:
  [[nodiscard]] base::Result<bool> take_head(base::ByteView head);
  [[nodiscard]] base::Result<bool> take_body(base::ByteView& in);

  HttpResponseOptions options_;
  HttpRequestParser message_;  // after the first line, a response has the syntax of a request
  int status_ = 0;             // not 0: the head has been read
  std::optional<std::string> body_until_close_;
};

}  // namespace ostraka::codec
