// One TCP connection: its input buffer, its output queue, and the lingering close.
//
// The stream handle owns the connection while the user holds the stream. Afterwards the network
// owns it until the queued output is sent (linger), or the reactor owns it until the end of the
// turn. A null handler means that no more callbacks are delivered.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "platform/net/address.h"
#include "platform/net/internal/output_queue.h"
#include "platform/net/internal/poller.h"
#include "platform/net/network.h"
#include "platform/net/reactor.h"
#include "port/network.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

namespace ostraka::net::internal {

// Maps a socket errno (reset, refused, timed out) to an Error.
[[nodiscard]] base::Error socket_error(int code, const std::string& context);

// Enables TCP keepalive after five idle minutes, as Redis does. This detects dead peers and keeps
// NAT gateways from dropping idle connections.
void keep_alive(int fd);

class TcpConnection final : public PollHandler, public TurnOutput {
 public:
  TcpConnection(Reactor& reactor, const NetworkOptions& options, Descriptor fd,
                const SocketAddress& peer);
  ~TcpConnection() override;

  void start(port::StreamHandler& handler);
  void write(base::ByteView bytes);
  void write(base::Buffer buffer);
  [[nodiscard]] std::size_t pending_bytes() const { return output_.bytes(); }
  [[nodiscard]] base::Instant partly_taken_at() const { return partly_taken_at_; }
  void send_first() { sends_first_ = true; }
  void pause_reading();
  void resume_reading();
  [[nodiscard]] std::string peer_address() const { return peer_.to_string(); }
  [[nodiscard]] const SocketAddress& peer() const { return peer_; }
  [[nodiscard]] bool is_half_closed() const { return state_ == State::answering; }
  // Gives up the socket. Requires that the connection was neither started nor written to.
  [[nodiscard]] Descriptor release();

  // Detaches the user; no callback follows. Returns true if output remains and can be sent. The
  // network then keeps the connection until is_finished().
  [[nodiscard]] bool begin_linger();
  [[nodiscard]] bool is_finished() const { return !fd_.is_open(); }
  // Closes immediately. With `reset`, drops unsent data and sends RST.
  void shut(bool reset);

  void on_ready(std::uint32_t events) override;
  [[nodiscard]] bool add_receive(std::uint32_t events, SocketBatch& batch) override;
  void on_received(int result) override;
  void on_resumed() override;
  void flush() override;
  void add_send(SocketBatch& batch) override;
  void on_sent(int result) override;

 private:
  enum class State : std::uint8_t {
    created,  // start() not called yet
    open,
    answering,  // the peer has half-closed (reported by on_closed) and may still read
    ended,      // broken or closed
    lingering   // closed by the user, with output left to send
  };
  [[nodiscard]] bool can_write() const {
    return state_ == State::open || state_ == State::created || state_ == State::answering;
  }
  void schedule_flush();
  void update_interest();
  void forget();  // removes the socket from the poller
  void after_send(int code, std::size_t sent);
  void read_some();
  void deliver();
  void make_room();
  void recycle_buffer(std::size_t received);
  void fail(const base::Error& reason);
  void end_input();
  void linger_ready(std::uint32_t events);
  [[nodiscard]] base::ByteView unconsumed() const {
    return {buffer_.get() + begin_, end_ - begin_};
  }

  Reactor& reactor_;
  const NetworkOptions& options_;
  Descriptor fd_;
  SocketAddress peer_;
  port::StreamHandler* handler_ = nullptr;
  OutputQueue output_;
  std::unique_ptr<char[]> buffer_;
  std::size_t capacity_ = 0;
  std::size_t begin_ = 0;  // unconsumed bytes are [begin_, end_)
  std::size_t end_ = 0;
  std::size_t last_large_ = 0;  // capacity that the last oversized request needed
  base::Instant partly_taken_at_;
  std::uint32_t interest_ = 0;  // the registered epoll event mask
  std::uint16_t small_reads_ = 0;
  State state_ = State::created;
  bool registered_ = false;
  bool paused_ = false;
  // Buffered input will be presented again in the next turn. Until then further input stays in the
  // socket, where it is bounded and applies backpressure.
  bool resuming_ = false;
  bool filled_ = false;  // the last read filled the buffer
  bool flush_scheduled_ = false;
  bool sends_first_ = false;
  bool wants_write_ = false;  // the socket buffer is full; waiting for EPOLLOUT
  bool above_high_water_ = false;
};

}  // namespace ostraka::net::internal
