// A parser for HTTP/1.0 and 1.1 responses that have a length or are chunked (RFC 9112).
// Threads: value types, not shared.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/http/http.h"

#include <cstddef>
#include <optional>
#include <string>

namespace ostraka::standby {

inline constexpr std::size_t kResponseHeadBytesMax = std::size_t{8} << 10;
inline constexpr std::size_t kResponseBodyBytesMax = std::size_t{256} << 10;

struct HttpReply {
  int status = 0;
  std::string body = {};
  bool keeps_alive = false;
  friend bool operator==(const HttpReply&, const HttpReply&) = default;
};

class HttpResponseParser {
 public:
  // Consumes bytes from the front of `in`. nullopt: more bytes are needed, and the rest of `in`
  // must be passed again. After an error the connection must be closed. Errors: malformed,
  // too_large.
  [[nodiscard]] base::Result<std::optional<HttpReply>> next(base::ByteView& in);

 private:
  [[nodiscard]] base::Result<bool> take_head(base::ByteView head);

  // After the first line, a response has the syntax of a request.
  codec::HttpRequestParser message_{
      {.head_bytes_max = kResponseHeadBytesMax, .body_bytes_max = kResponseBodyBytesMax}};
  int status_ = 0;  // not 0: the head has been read
};

}  // namespace ostraka::standby
