// One call as a service sees it, whether it arrived as gRPC over HTTP/2 or as JSON over HTTP/1.1.
//
// Unary and streaming calls have the same interface, and messages are always protobuf: the server
// transcodes JSON. Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "gateway/admission/concurrency_limit.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::gateway::grpc {

// The status codes of gRPC.
enum class Code : std::uint8_t {
  ok = 0,
  cancelled = 1,
  unknown = 2,
  invalid_argument = 3,
  deadline_exceeded = 4,
  not_found = 5,
  already_exists = 6,
  permission_denied = 7,
  resource_exhausted = 8,
  failed_precondition = 9,
  aborted = 10,
  out_of_range = 11,
  unimplemented = 12,
  internal = 13,
  unavailable = 14,
  data_loss = 15,
  unauthenticated = 16,
};

struct Status {
  Code code = Code::ok;
  std::string message = {};
};

// The server's side of a call. It outlives its CallHandler.
class Call {
 public:
  Call() = default;
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;
  virtual ~Call() = default;

  // The value of a request header, by its lower-case name; empty if it is absent.
  [[nodiscard]] virtual std::string_view metadata(std::string_view name) const = 0;
  // Of the client's verified certificate; empty if there is none.
  [[nodiscard]] virtual std::string_view common_name() const = 0;
  // HOST:PORT of the client; empty if it has disconnected.
  [[nodiscard]] virtual std::string peer_address() const { return {}; }
  // Tells the server's observer what the request acts on, such as a user's name.
  virtual void set_target(std::string_view /*target*/) {}
  // From grpc-timeout; never() without one.
  [[nodiscard]] virtual base::Instant deadline() const = 0;

  // Queues a message, whatever is_writable() says. Ignored after finish().
  virtual void send(base::ByteView message) = 0;
  // False while the client is slow to read. CallHandler::on_writable() follows.
  [[nodiscard]] virtual bool is_writable() const = 0;
  // While paused, on_message() is not called, and flow control holds the client back.
  virtual void set_paused(bool is_paused) = 0;
  // Ends the call after the queued messages. The handler gets no more callbacks, and is destroyed
  // later, never from within a method of Call.
  virtual void finish(const Status& status) = 0;
};

// The service's side of a call. The server owns it, and destroys it once the call is finished or
// cancelled, or its connection is closed. The destructor must not use the Call.
class CallHandler {
 public:
  CallHandler() = default;
  CallHandler(const CallHandler&) = delete;
  CallHandler& operator=(const CallHandler&) = delete;
  virtual ~CallHandler() = default;

  // The view is valid only during the callback.
  virtual void on_message(base::ByteView message) = 0;
  // The client will send nothing more, but still reads.
  virtual void on_half_close() {}
  virtual void on_writable() {}
};

struct Method {
  std::string path;  // "/etcdserverpb.KV/Range"
  // If false, the handler gets exactly one message.
  bool streams_requests = false;
  // If true, each JSON response is a line {"result":...} of a chunked body.
  bool streams_responses = false;
  std::function<std::unique_ptr<CallHandler>(Call&)> start;

  // The POST paths of the JSON gateway, such as "/v3/kv/range", and its transcoders.
  std::vector<std::string> json_paths = {};
  base::Result<std::string> (*request_from_json)(base::ByteView json) = nullptr;
  base::Result<std::string> (*response_to_json)(base::ByteView protobuf) = nullptr;
  // Set for a unary method whose calls count towards ServerOptions::account, and wait for it.
  std::optional<CommandEffect> admitted_as = {};
};

}  // namespace ostraka::gateway::grpc
