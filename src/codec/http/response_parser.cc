#include "codec/http/response_parser.h"

#include <charconv>
#include <string_view>
#include <utility>

namespace ostraka::codec {
namespace {

std::unexpected<base::Error> bad_response(base::ErrorCode code) {
  return code == base::ErrorCode::too_large
             ? base::fail(code, "the HTTP response is too long")
             : base::fail(base::ErrorCode::malformed, "the server sent no valid HTTP response");
}

}  // namespace

// `head` ends with the empty line. Returns whether the body is complete, because it is empty.
base::Result<bool> HttpResponseParser::take_head(base::ByteView head) {
  constexpr std::size_t kStatusAt = std::string_view("HTTP/1.1 ").size();
  constexpr std::size_t kStatusEnd = kStatusAt + 3;
  const std::string_view line = head.substr(0, head.find("\r\n"));
  if (line.size() < kStatusEnd || line[kStatusAt - 1] != ' ' ||
      (line.size() > kStatusEnd && line[kStatusEnd] != ' ') ||
      std::from_chars(line.data() + kStatusAt, line.data() + kStatusEnd, status_).ec !=
          std::errc() ||
      status_ < 200) {
    return base::fail(base::ErrorCode::malformed);
  }
  std::string as_request = "POST / ";
  as_request.append(line.substr(0, kStatusAt - 1)).append("\r\nHost: -");
  as_request.append(head.substr(line.size()));
  base::ByteView rest = as_request;
  OSTRAKA_ASSIGN(const bool is_complete, message_.next(rest));
  const HttpRequest& fields = message_.request();
  if (!fields.header("content-length").empty() || !fields.header("transfer-encoding").empty()) {
    return is_complete;
  }
  if (!options_.allows_body_until_close) {
    return base::fail(base::ErrorCode::malformed);
  }
  body_until_close_.emplace();
  return false;
}

base::Result<bool> HttpResponseParser::take_body(base::ByteView& in) {
  if (!body_until_close_.has_value()) {
    return message_.next(in);
  }
  if (in.size() > options_.limits.body_bytes_max - body_until_close_->size()) {
    return base::fail(base::ErrorCode::too_large);
  }
  body_until_close_->append(std::exchange(in, {}));
  return false;
}

base::Result<std::optional<HttpReply>> HttpResponseParser::next(base::ByteView& in) {
  base::Result<bool> is_complete = false;
  if (status_ == 0) {
    constexpr std::string_view kStart = "HTTP/1.";
    if (!in.starts_with(kStart.substr(0, in.size()))) {
      return bad_response(base::ErrorCode::malformed);
    }
    const std::size_t end = in.substr(0, options_.limits.head_bytes_max).find("\r\n\r\n");
    if (end == std::string_view::npos) {
      if (in.size() >= options_.limits.head_bytes_max) {
        return bad_response(base::ErrorCode::too_large);
      }
      return std::nullopt;
    }
    is_complete = take_head(in.substr(0, end + 4));
    in.remove_prefix(end + 4);
  }
  if (is_complete.has_value() && !*is_complete) {
    is_complete = take_body(in);
  }
  if (!is_complete.has_value()) {
    return bad_response(is_complete.error().code);
  }
  if (!*is_complete) {
    return std::nullopt;
  }
  return HttpReply{.status = std::exchange(status_, 0),
                   .body = std::string(message_.request().body),
                   .keeps_alive = message_.request().keep_alive};
}

std::string HttpResponseParser::drain() {
  if (status_ != 200) {
    return {};
  }
  return body_until_close_.has_value() ? std::exchange(*body_until_close_, {})
                                       : message_.drain_chunks();
}

std::optional<HttpReply> HttpResponseParser::finish() {
  if (status_ == 0) {
    return std::nullopt;
  }
  return HttpReply{.status = std::exchange(status_, 0),
                   .body = std::exchange(body_until_close_, std::nullopt)
                               .value_or(std::string(message_.request().body))};
}

}  // namespace ostraka::codec
