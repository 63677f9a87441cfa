#include "gateway/grpc/internal/json_wire.h"

#include "base/text/json_string.h"

#include <algorithm>
#include <array>
#include <utility>

namespace ostraka::gateway::grpc {
namespace {

// By the number of the code.
constexpr std::array<int, 17> kHttpStatuses = {200, 499, 500, 400, 504, 404, 409, 403, 429,
                                               400, 409, 400, 501, 500, 503, 500, 401};

// A message may quote arbitrary bytes of the request. Escaping all but printable ASCII keeps the
// body valid JSON.
std::string json_string_of(std::string_view text) {
  std::string out;
  base::append_json_string(text, out, base::JsonEscape::all_but_printable_ascii);
  return out;
}

}  // namespace

NextMessage JsonSplitter::take_object(base::ByteView& in, std::size_t bytes_max) {
  if (scanned_ == 0) {
    in = skip_json_space(in);
    if (!in.empty() && in.front() != '{') {
      return std::unexpected(Status{Code::invalid_argument, "a request must be a JSON object"});
    }
  }
  while (scanned_ < in.size()) {
    if (scanned_ == bytes_max) {
      return std::unexpected(json_too_large(bytes_max));
    }
    if (scan(in[scanned_++])) {
      const base::ByteView object = in.substr(0, scanned_);
      in.remove_prefix(std::exchange(scanned_, 0));
      return object;
    }
  }
  return std::nullopt;
}

bool JsonSplitter::scan(char byte) {
  if (is_escaped_) {
    is_escaped_ = false;
  } else if (is_in_string_) {
    is_escaped_ = byte == '\\';
    is_in_string_ = byte != '"';
  } else if (byte == '"') {
    is_in_string_ = true;
  } else if (byte == '{') {
    ++depth_;
  } else if (byte == '}') {
    return --depth_ == 0;
  }
  return false;
}

base::ByteView skip_json_space(base::ByteView text) {
  return text.substr(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
}

Status json_too_large(std::size_t bytes_max) {
  return {Code::resource_exhausted,
          "the request exceeds " + std::to_string(bytes_max) + " bytes of JSON"};
}

int http_status_of(Code code) { return kHttpStatuses.at(std::to_underlying(code)); }

codec::HttpResponse json_error(int http_status, const Status& status) {
  const std::string message = json_string_of(status.message);
  return {.status = http_status,
          .content_type = std::string(kJsonContentType),
          .body = R"({"error":)" + message + R"(,"code":)" + std::string(encode_code(status.code)) +
                  R"(,"message":)" + message + "}"};
}

std::string json_stream_error(const Status& status) {
  const std::string code(encode_code(status.code));
  const int http_status = http_status_of(status.code);
  return R"({"error":{"grpc_code":)" + code + R"(,"http_code":)" + std::to_string(http_status) +
         R"(,"code":)" + code + R"(,"message":)" + json_string_of(status.message) +
         R"(,"http_status":)" + json_string_of(codec::reason_phrase(http_status)) + "}}\n";
}

}  // namespace ostraka::gateway::grpc
