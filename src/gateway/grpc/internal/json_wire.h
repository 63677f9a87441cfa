// The framing and the errors of the JSON gateway, as etcd's clients expect them.
#pragma once

#include "base/bytes.h"
#include "codec/http/http.h"
#include "gateway/grpc/call.h"
#include "gateway/grpc/internal/grpc_wire.h"

#include <cstddef>
#include <string>
#include <string_view>

namespace ostraka::gateway::grpc {

inline constexpr std::string_view kJsonContentType = "application/json";

// Finds the ends of consecutive JSON objects, and leaves their validation to the transcoder. Each
// byte is scanned once, however the input is split.
class JsonSplitter {
 public:
  // Takes white space and an object from the front of `in`. If the object is incomplete, the rest
  // of `in` must be passed again.
  [[nodiscard]] NextMessage take_object(base::ByteView& in, std::size_t bytes_max);

 private:
  // Returns true if the byte ends the object.
  [[nodiscard]] bool scan(char byte);

  std::size_t scanned_ = 0;
  std::size_t depth_ = 0;
  bool is_in_string_ = false;
  bool is_escaped_ = false;
};

[[nodiscard]] base::ByteView skip_json_space(base::ByteView text);
[[nodiscard]] Status json_too_large(std::size_t bytes_max);

[[nodiscard]] int http_status_of(Code code);
// The error of a unary call. It has the fields of etcd 3.4 and of later releases.
[[nodiscard]] codec::HttpResponse json_error(int http_status, const Status& status);
// The last line of a failed stream of responses, also with the fields of every release.
[[nodiscard]] std::string json_stream_error(const Status& status);

}  // namespace ostraka::gateway::grpc
