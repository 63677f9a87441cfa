// The HTTP/2 protocol (RFC 9113) as a state machine: bytes in, bytes out. It uses no socket, clock
// or random number, so the same calls always produce the same bytes.
//
// A session calls its handler only from within receive() and produce(). The handler may call every
// other method of the session from a callback, but must not destroy the session. Methods that name
// a closed stream do nothing.
//
// Threads: one reactor for each session.
#pragma once

#include "base/bytes.h"
#include "base/result.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace ostraka::port {

using Http2StreamId = std::int32_t;

// The first bytes that an HTTP/2 client sends.
inline constexpr std::string_view kHttp2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

// The name is in lower case.
struct Http2Header {
  std::string_view name;
  std::string_view value;
};

// Error codes of RST_STREAM. A peer may send other numbers.
enum class Http2Error : std::uint32_t { none = 0, internal = 2, refused = 7, cancel = 8 };

// What a stream has to send.
struct Http2Body {
  // If it is zero and the body is incomplete, the stream waits for Http2Session::resume().
  std::size_t ready_bytes = 0;
  bool is_complete = false;  // nothing follows the ready bytes
  // Of a complete body. Valid until the next callback.
  std::span<const Http2Header> trailers = {};
};

// Views are valid only during the callback.
class Http2Handler {
 public:
  Http2Handler() = default;
  Http2Handler(const Http2Handler&) = delete;
  Http2Handler& operator=(const Http2Handler&) = delete;
  virtual ~Http2Handler() = default;

  // A client has opened a stream; its headers follow. Only servers get this callback.
  virtual void on_stream_opened(Http2StreamId /*stream*/) {}
  // A header or a trailer. The handler must bound what it keeps.
  virtual void on_header(Http2StreamId stream, Http2Header header) = 0;
  virtual void on_headers_end(Http2StreamId stream) = 0;
  // The bytes occupy the stream's window until consume(), but not the connection's window, so a
  // stream that is not read cannot block other streams.
  virtual void on_data(Http2StreamId stream, base::ByteView bytes) = 0;
  // The peer will send nothing more on the stream.
  virtual void on_remote_end(Http2StreamId stream) = 0;
  // The peer has sent RST_STREAM, possibly for a stream that is already closed.
  virtual void on_remote_reset() {}
  // The last callback for the stream. Destroying the session does not call it.
  virtual void on_stream_closed(Http2StreamId stream, Http2Error error) = 0;

  [[nodiscard]] virtual Http2Body body(Http2StreamId stream) = 0;
  // Moves the first `bytes` of the ready bytes to the end of `out`.
  virtual void take_body(Http2StreamId stream, std::size_t bytes, std::string& out) = 0;
};

class Http2Session {
 public:
  Http2Session() = default;
  Http2Session(const Http2Session&) = delete;
  Http2Session& operator=(const Http2Session&) = delete;
  virtual ~Http2Session() = default;

  // Consumes all bytes; for a server they start with the preface. After an error (malformed) the
  // connection must be closed.
  [[nodiscard]] virtual base::Status receive(base::ByteView bytes) = 0;
  // Appends frames to `out` until nothing can be sent or `out` has reached `bytes_max`, which the
  // last frame may exceed. A server's streams take turns, one frame each. Errors as receive().
  [[nodiscard]] virtual base::Status produce(std::string& out, std::size_t bytes_max) = 0;
  // Nothing is left to send or receive, after a GOAWAY in either direction.
  [[nodiscard]] virtual bool is_finished() const = 0;

  // Clients only. Errors: connection_closed (after GOAWAY, or no stream identifier is left).
  [[nodiscard]] virtual base::Result<Http2StreamId> request(
      std::span<const Http2Header> headers) = 0;
  // Servers only, once for each stream. Without a body, the headers end the stream.
  virtual void respond(Http2StreamId stream, std::span<const Http2Header> headers,
                       bool has_body) = 0;
  // The stream's body has more bytes, or has become complete.
  virtual void resume(Http2StreamId stream) = 0;
  // Returns received bytes to the stream's window.
  virtual void consume(Http2StreamId stream, std::size_t bytes) = 0;
  virtual void reset(Http2StreamId stream, Http2Error error) = 0;
  // Servers only. Tells the client to open no more streams, and serves those that it has already
  // sent (the two GOAWAY frames of RFC 9113, section 6.8).
  virtual void go_away() = 0;
};

struct Http2Options {
  bool is_server = true;
  std::uint32_t streams_max = 100;             // that the peer may have open
  std::uint32_t header_bytes_max = 16U << 10;  // announced to the peer
  // How much the peer may send ahead. Smaller: a large message needs several round trips.
  std::uint32_t stream_window_bytes = 4U << 20;
  std::uint32_t connection_window_bytes = 16U << 20;
};

class Http2 {
 public:
  Http2() = default;
  Http2(const Http2&) = delete;
  Http2& operator=(const Http2&) = delete;
  virtual ~Http2() = default;

  // `handler` outlives the session. The session's first frames are ready to produce().
  [[nodiscard]] virtual std::unique_ptr<Http2Session> make_session(const Http2Options& options,
                                                                   Http2Handler& handler) = 0;
};

}  // namespace ostraka::port
