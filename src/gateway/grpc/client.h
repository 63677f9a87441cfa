// A small gRPC client on one HTTP/2 connection, for tests and the simulator.
// It neither reconnects nor retries.
//
// Callbacks are never called from within a method of the client. They may start and cancel calls,
// and may destroy the client. No callback follows the client's destruction.
//
// Threads: one reactor. The executor and the HTTP/2 library must outlive the client.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "gateway/grpc/call.h"
#include "port/executor.h"
#include "port/http2.h"
#include "port/network.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::gateway::grpc {

struct CallOptions {
  std::vector<std::pair<std::string, std::string>> metadata = {};  // names in lower case
  // The call then ends with deadline_exceeded. The server is told through grpc-timeout.
  base::Instant deadline = base::Instant::never();
};

class Client {
 public:
  using CallId = std::int64_t;
  using OnMessage = std::move_only_function<void(base::ByteView message)>;
  // A lost connection is `unavailable`; the server may have executed the call.
  using OnEnd = std::move_only_function<void(const Status& status)>;
  using OnResponse = std::move_only_function<void(const Status& status, base::ByteView response)>;

  // `stream` comes from Network::connect and is not started yet. `authority` is HOST:PORT.
  // `window_bytes` is the flow-control window of each call.
  Client(port::Executor& executor, port::Http2& http2, std::unique_ptr<port::Stream> stream,
         std::string authority, std::uint32_t window_bytes = 1U << 20);
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;
  ~Client();

  // A unary call. `on_response` is called once, unless the call is cancelled.
  CallId call(std::string_view path, base::ByteView request, OnResponse on_response,
              const CallOptions& options = {});
  // A streaming call. `on_end` is called once and last, unless the call is cancelled.
  CallId open(std::string_view path, OnMessage on_message, OnEnd on_end,
              const CallOptions& options = {});

  // These do nothing for a call that has ended. The caller bounds what it sends.
  void send(CallId call, base::ByteView message);
  void half_close(CallId call);
  // While paused, the call's flow-control window is not refilled, so the server sees a slow
  // reader. Messages that are already under way are still delivered.
  void set_paused(CallId call, bool is_paused);
  // No callback follows.
  void cancel(CallId call);

  // The connection is closed, and every new call ends with `unavailable`.
  [[nodiscard]] bool is_closed() const;

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;  // shared with a callback in progress
};

}  // namespace ostraka::gateway::grpc
