// WebSocket: the whole connection is one call of the JSON gateway. The client's messages are the
// request's body, and each line of the response is one text message.
#include "gateway/grpc/internal/connection.h"
#include "gateway/grpc/internal/exchange.h"
#include "gateway/grpc/internal/server_call.h"
#include "gateway/grpc/internal/transport.h"
#include "gateway/grpc/internal/websocket_wire.h"

#include <optional>
#include <string>
#include <utility>

namespace ostraka::gateway::grpc {
namespace {

// Input that a paused call may accumulate before the socket is no longer read.
constexpr std::size_t kWindowBytes = 64U << 10;
// The wait for the client's Close frame. Closing a socket that still receives resets it, and the
// client may then lose the last messages.
constexpr base::Duration kCloseTimeout = base::Duration::seconds(5);

class WebSocketTransport final : public Transport, private Exchange {
 public:
  WebSocketTransport(Connection& connection, RequestHead head, const ServedMethod& method);
  ~WebSocketTransport() override { call_.reset(); }

  [[nodiscard]] std::size_t on_bytes(base::ByteView bytes) override;
  void flush() override;
  void check_time(base::Instant now) override;
  void retire() override {}  // no other request can follow
  void drain_calls() override {
    if (call_ != nullptr) {
      call_->on_drain();
    }
  }
  [[nodiscard]] bool has_calls() const override { return !has_sent_close(); }
  [[nodiscard]] std::size_t held_bytes() const override { return held_bytes_; }

 private:
  [[nodiscard]] Connection& connection() const override { return connection_; }
  [[nodiscard]] const RequestHead& head() const override { return head_; }
  [[nodiscard]] bool is_http2() const override { return false; }
  void respond(const codec::HttpResponse& response) override {
    write({}, response.body);
    end({});
  }
  void begin(std::string_view /*content_type*/) override {}
  void write(base::ByteView prefix, base::ByteView bytes) override;
  void end(std::span<const port::Http2Header> /*trailers*/) override {
    has_ended_ = true;
    wake();
  }
  [[nodiscard]] bool is_writable() const override { return !is_blocked_; }
  void consume(std::size_t bytes) override { unconsumed_bytes_ -= bytes; }
  // The window and the limit on a JSON object bound the input.
  [[nodiscard]] bool hold(std::size_t bytes) override {
    held_bytes_ = bytes;
    return true;
  }
  void wake() override { connection_.schedule_flush(); }

  [[nodiscard]] bool is_draining() const { return connection_.context().drain_message.has_value(); }
  [[nodiscard]] bool has_sent_close() const { return close_at_ != base::Instant::never(); }
  [[nodiscard]] bool wants_input() const {
    return has_sent_close() || unconsumed_bytes_ < kWindowBytes;
  }
  void on_piece(FrameReader::Piece& piece);
  void send_frame(Opcode opcode, base::ByteView prefix, base::ByteView bytes);
  void send_pong();
  void send_close(base::ByteView payload);

  Connection& connection_;
  RequestHead head_;
  bool streams_requests_;
  FrameReader reader_;
  std::optional<std::string> ping_;  // the latest that has no answer yet
  std::size_t unconsumed_bytes_ = 0;
  std::size_t held_bytes_ = 0;
  base::Instant close_at_ = base::Instant::never();
  bool has_request_ = false;  // the only message of a call that takes one
  bool has_ended_ = false;
  bool is_blocked_ = false;
  bool is_broken_ = false;            // the input can no longer be split into frames
  std::unique_ptr<ServerCall> call_;  // null after the Close frame has been flushed
};

WebSocketTransport::WebSocketTransport(Connection& connection, RequestHead head,
                                       const ServedMethod& method)
    : connection_(connection),
      head_(std::move(head)),
      streams_requests_(method.streams_requests),
      reader_(connection.context().json_bytes_max()) {
  // A header of that name comes first, and so takes precedence.
  head_.add("authorization", std::string(handshake_token(head_)));
  call_ = make_json_call(*this, method);
  call_->start();
}

std::size_t WebSocketTransport::on_bytes(base::ByteView bytes) {
  base::ByteView in = bytes;
  while (!is_broken_ && connection_.is_open()) {
    if (!wants_input()) {
      connection_.set_reading(false);
      break;
    }
    FrameReader::Next piece = reader_.next(in);
    if (!piece.has_value()) {
      ++connection_.context().stats.refused;
      is_broken_ = true;
      send_close(close_payload(piece.error()));
    } else if (piece->has_value()) {
      on_piece(**piece);
    } else {
      break;
    }
  }
  return bytes.size() - (is_broken_ ? 0 : in.size());
}

void WebSocketTransport::on_piece(FrameReader::Piece& piece) {
  if (piece.opcode == Opcode::close) {
    send_close(base::ByteView(piece.payload).substr(0, sizeof(CloseCode)));
    connection_.close();
  } else if (piece.opcode == Opcode::ping) {
    ping_ = std::move(piece.payload);
    send_pong();
  } else if (piece.opcode == Opcode::text && !has_sent_close() && !has_request_) {
    unconsumed_bytes_ += piece.payload.size();
    call_->on_body(piece.payload);
    if (piece.ends_message && !streams_requests_) {
      has_request_ = true;
      call_->on_body_end();
    }
  }
}

void WebSocketTransport::flush() {
  send_pong();
  is_blocked_ = is_blocked_ && connection_.room() == 0;
  if (!has_sent_close()) {
    call_->on_wake();
  }
  // Only now, because a service may end its calls just before the server begins to drain.
  if (has_ended_) {
    send_close(close_payload(is_draining() ? CloseCode::going_away : CloseCode::normal));
  }
  if (has_sent_close()) {
    call_.reset();
    held_bytes_ = 0;
  }
  // A client that does not read must not delay the shutdown.
  if (has_sent_close() && is_draining()) {
    connection_.close();
  } else if (wants_input()) {
    connection_.set_reading(true);
  }
}

void WebSocketTransport::check_time(base::Instant now) {
  if (!has_sent_close()) {
    call_->check_time(now);
  } else if (now >= close_at_) {
    connection_.close();
  }
}

void WebSocketTransport::write(base::ByteView prefix, base::ByteView bytes) {
  bytes.remove_suffix(bytes.ends_with('\n') ? 1 : 0);
  send_frame(Opcode::text, prefix, bytes);
  is_blocked_ = is_blocked_ || connection_.room() == 0;
}

void WebSocketTransport::send_frame(Opcode opcode, base::ByteView prefix, base::ByteView bytes) {
  if (has_sent_close()) {
    return;
  }
  connection_.write(base::ByteView(frame_header(opcode, prefix.size() + bytes.size())));
  connection_.write(prefix);
  connection_.write(bytes);
  connection_.schedule_flush();
}

// Section 5.5.3 allows answering only the latest ping, which bounds the output to a client that
// pings and does not read.
void WebSocketTransport::send_pong() {
  if (ping_.has_value() && connection_.room() > 0) {
    send_frame(Opcode::pong, {}, *ping_);
    ping_.reset();
  }
}

void WebSocketTransport::send_close(base::ByteView payload) {
  if (!has_sent_close()) {
    send_frame(Opcode::close, {}, payload);
    close_at_ = connection_.context().executor.now() + kCloseTimeout;
  }
}

}  // namespace

std::unique_ptr<Transport> make_websocket_transport(Connection& connection, const RequestHead& head,
                                                    const ServedMethod& method) {
  return std::make_unique<WebSocketTransport>(connection, head, method);
}

}  // namespace ostraka::gateway::grpc
