// The headers of a request, in one allocation. The method and the target are the headers ":method"
// and ":path", also for HTTP/1.1.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace ostraka::gateway::grpc {

// Changes only ASCII letters.
[[nodiscard]] std::string lower_case(std::string_view text);

class RequestHead {
 public:
  static constexpr std::size_t kBytesMax = 16U << 10;

  // `name` is in lower case. A header that would exceed kBytesMax is dropped.
  void add(std::string_view name, std::string_view value);
  // A header was dropped.
  [[nodiscard]] bool is_too_large() const { return is_too_large_; }
  // The value of the first header with this name, or empty.
  [[nodiscard]] std::string_view find(std::string_view name) const;
  [[nodiscard]] std::size_t bytes() const { return fields_.size(); }

 private:
  std::string fields_;  // for each header: the two sizes, the name and the value
  bool is_too_large_ = false;
};

}  // namespace ostraka::gateway::grpc
