// What the connections of one server share. It outlives them.
#pragma once

#include "gateway/grpc/call.h"
#include "gateway/grpc/server.h"
#include "port/executor.h"
#include "port/http2.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace ostraka::gateway::grpc {

struct ServedMethod : Method {
  std::size_t stats_index = 0;  // in ServerStats::methods
};

struct Context {
  port::Executor& executor;
  port::Http2& http2;
  ServerOptions options;
  // The connection with this identifier has closed. It may still be on the call stack.
  std::function<void(std::uint64_t)> on_closed;

  std::map<std::string, ServedMethod, std::less<>> methods = {};
  std::map<std::string, const ServedMethod*, std::less<>> json_methods = {};
  std::map<std::string, PageHandler, std::less<>> pages = {};

  ServerStats stats = {};
  std::optional<std::string> drain_message = {};  // set while the server drains
  bool is_stopping = false;                       // the executor must not be used
  std::string frames = {};                        // scratch space for HTTP/2 output

  // Base64 adds a third to a message; the rest is for field names.
  [[nodiscard]] std::size_t json_bytes_max() const { return 2 * options.message_bytes_max; }
};

}  // namespace ostraka::gateway::grpc
