// A parser for HTTP/1.0 and 1.1 requests and a writer for responses, sufficient for a small server
// (RFC 9112).
//
// The parser is strict, to prevent request smuggling: no bare line feeds, no folded headers, and no
// ambiguous lengths (differing Content-Length headers, or Content-Length with chunked encoding).
// Threads: value types, not shared.
#pragma once

#include "base/bytes.h"
#include "base/result.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::codec {

struct HttpLimits {
  std::size_t head_bytes_max = 8U << 10;  // request line and headers
  std::size_t headers_max = 64;
  std::size_t body_bytes_max = 1U << 20;
};

// One request. The views point into the parser and are valid until its next call.
struct HttpRequest {
  std::string_view method;
  std::string_view path;   // begins with '/'; as sent, not decoded
  std::string_view query;  // the part after '?'
  std::vector<std::pair<std::string_view, std::string_view>> headers;
  std::string_view body;
  bool keep_alive = false;

  // The value of the first header with this name (case-insensitive), or empty.
  [[nodiscard]] std::string_view header(std::string_view name) const;
};

class HttpRequestParser {
 public:
  explicit HttpRequestParser(HttpLimits limits = {}) : limits_(limits) {}
  HttpRequestParser(const HttpRequestParser&) = delete;  // request() points into it
  HttpRequestParser& operator=(const HttpRequestParser&) = delete;
  // Consumes bytes from the front of `in`. True: request() is complete. False: more bytes are
  // needed, and the rest of `in` must be passed again. After an error the connection must be
  // closed. Errors: malformed (400), too_large (413, 431), unsupported (501), format_unknown (505).
  [[nodiscard]] base::Result<bool> next(base::ByteView& in);
  [[nodiscard]] const HttpRequest& request() const { return request_; }
  // The body bytes buffered so far.
  [[nodiscard]] std::size_t body_bytes() const { return body_.size(); }
  // Removes what has arrived of a chunked body, so that an endless body stays within the limit.
  [[nodiscard]] std::string drain_chunks();
  // A request has partly arrived.
  [[nodiscard]] bool in_request() const { return in_body_; }

 private:
  [[nodiscard]] base::Status parse_head();
  [[nodiscard]] base::Status parse_request_line(std::string_view line);
  [[nodiscard]] base::Status parse_header(std::string_view line);
  [[nodiscard]] base::Status parse_length();
  [[nodiscard]] base::Status parse_encoding(std::string_view value);
  [[nodiscard]] bool take_body(base::ByteView& in);
  [[nodiscard]] base::Result<bool> take_chunks(base::ByteView& in);
  [[nodiscard]] base::Status take_chunk_line(std::string_view line);

  HttpLimits limits_;
  HttpRequest request_;
  std::string head_;
  std::string body_;
  std::size_t body_bytes_ = 0;
  // The next expected part of a chunked body. `last` follows the trailer fields.
  enum class Chunk : std::uint8_t { none, size, data, data_end, trailer, last };
  Chunk chunk_ = Chunk::none;
  std::size_t chunk_bytes_ = 0;    // still missing from the current chunk
  std::size_t trailer_bytes_ = 0;  // of the trailer fields, which are skipped
  bool version_1_1_ = false;
  bool in_body_ = false;
};

struct HttpResponse {
  int status = 200;
  std::string content_type = "text/plain; charset=utf-8";
  std::string body = {};
  std::vector<std::pair<std::string, std::string>> headers = {};  // additional; no line breaks
};

[[nodiscard]] std::string_view reason_phrase(int status);

// The HTTP status for a request error.
[[nodiscard]] int http_status_of(base::ErrorCode code);

struct HttpResponseForm {
  bool keep_alive = true;
  bool head_only = false;  // a response to HEAD: the length without the body
};

void append_http_response(const HttpResponse& response, HttpResponseForm form, std::string& out);

}  // namespace ostraka::codec
