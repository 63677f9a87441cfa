// A version of HTTP, or WebSocket, on one connection. It turns the bytes into exchanges.
#pragma once

#include "base/bytes.h"
#include "base/time.h"

#include <cstddef>
#include <memory>

namespace ostraka::gateway::grpc {

class Connection;
class RequestHead;
struct ServedMethod;

// The connection calls its transport only while it is open, and closes before it destroys it.
class Transport {
 public:
  Transport() = default;
  Transport(const Transport&) = delete;
  Transport& operator=(const Transport&) = delete;
  virtual ~Transport() = default;

  // As port::StreamHandler::on_bytes.
  [[nodiscard]] virtual std::size_t on_bytes(base::ByteView bytes) = 0;
  // At the end of a turn, after Connection::schedule_flush().
  virtual void flush() = 0;
  virtual void check_time(base::Instant now) = 0;
  // Closes the connection once the requests that are under way have been answered.
  virtual void retire() = 0;
  // Passes ExchangeHandler::on_drain() on.
  virtual void drain_calls() = 0;
  // A response has not been ended.
  [[nodiscard]] virtual bool has_calls() const = 0;
  // Of requests and responses, without the socket's queue.
  [[nodiscard]] virtual std::size_t held_bytes() const = 0;
};

[[nodiscard]] std::unique_ptr<Transport> make_http1_transport(Connection& connection);
[[nodiscard]] std::unique_ptr<Transport> make_http2_transport(Connection& connection);
// Starts the call. The response to the handshake `head` has been written.
[[nodiscard]] std::unique_ptr<Transport> make_websocket_transport(Connection& connection,
                                                                  const RequestHead& head,
                                                                  const ServedMethod& method);

}  // namespace ostraka::gateway::grpc
