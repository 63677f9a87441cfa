#include "platform/net/internal/tcp_connection.h"

#include "base/assert.h"
#include "platform/net/internal/socket_batch.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

namespace ostraka::net::internal {
namespace {

constexpr std::size_t kBufferMin = 4U << 10;
constexpr std::size_t kBufferMax = 256U << 10;  // exceeded only to hold unconsumed bytes
// Reads that fill the buffer double it only up to this size, because thousands of clients may be
// streaming at once.
constexpr std::size_t kStreamBufferMax = 64U << 10;
// A request larger than kBufferMax immediately gets the capacity that the previous large request
// needed, up to this size.
constexpr std::size_t kGuessMax = 8U << 20;
constexpr std::uint16_t kSmallReadsBeforeShrinking = 256;

}  // namespace

base::Error socket_error(int code, const std::string& context) {
  std::array<char, 128> text = {};
  const std::string reason = ::strerror_r(code, text.data(), text.size());
  base::ErrorCode kind = base::ErrorCode::connection_closed;
  if (code == ECONNREFUSED) {
    kind = base::ErrorCode::connection_refused;
  } else if (code == ETIMEDOUT) {
    kind = base::ErrorCode::deadline_exceeded;
  } else if (code == EACCES || code == EPERM) {
    kind = base::ErrorCode::permission_denied;
  } else if (code == EADDRINUSE) {
    kind = base::ErrorCode::address_in_use;
  } else if (code == EADDRNOTAVAIL || code == EAFNOSUPPORT || code == EINVAL) {
    kind = base::ErrorCode::invalid_argument;
  } else if (code == EMFILE || code == ENFILE) {
    kind = base::ErrorCode::busy;
  }
  return base::Error{kind, context + ": " + reason};
}

void keep_alive(int fd) {
  constexpr int kOn = 1;
  constexpr int kIdleSeconds = 300;
  constexpr int kIntervalSeconds = kIdleSeconds / 3;
  constexpr int kProbes = 3;
  ::setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &kOn, sizeof(kOn));
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &kIdleSeconds, sizeof(kIdleSeconds));
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &kIntervalSeconds, sizeof(kIntervalSeconds));
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &kProbes, sizeof(kProbes));
}

TcpConnection::TcpConnection(Reactor& reactor, const NetworkOptions& options, Descriptor fd,
                             const SocketAddress& peer)
    : reactor_(reactor), options_(options), fd_(std::move(fd)), peer_(peer) {}

TcpConnection::~TcpConnection() { shut(false); }

void TcpConnection::start(port::StreamHandler& handler) {
  OSTRAKA_ASSERT(state_ == State::created, "start() is called once");
  state_ = State::open;
  handler_ = &handler;
  update_interest();
}

Descriptor TcpConnection::release() {
  OSTRAKA_ASSERT(state_ == State::created && output_.empty(), "only an unused socket can move");
  return std::move(fd_);
}

void TcpConnection::write(base::ByteView bytes) {
  if (can_write()) {
    output_.append(bytes);
    schedule_flush();
  }
}

void TcpConnection::write(base::Buffer buffer) {
  if (can_write()) {
    output_.append(std::move(buffer));
    schedule_flush();
  }
}

void TcpConnection::schedule_flush() {
  above_high_water_ = above_high_water_ || output_.bytes() > options_.high_water_bytes;
  if (!flush_scheduled_ && !wants_write_ && !output_.empty()) {
    flush_scheduled_ = true;
    reactor_.flush_at_end(*this, sends_first_);
  }
}

void TcpConnection::flush() {
  flush_scheduled_ = false;
  if (fd_.is_open() && !output_.empty()) {
    const std::size_t queued = output_.bytes();
    const int code = output_.send(fd_.get());
    after_send(code, queued - output_.bytes());
  }
}

void TcpConnection::add_send(SocketBatch& batch) {
  OSTRAKA_ASSERT(fd_.is_open() && !output_.empty(), "a closed connection has nothing to send");
  batch.add_send(fd_.get(), output_.gather(batch.pieces()));
}

void TcpConnection::on_sent(int result) {
  flush_scheduled_ = false;
  const std::size_t sent = result > 0 ? static_cast<std::size_t>(result) : 0;
  if (sent != 0) {
    output_.consume(sent);
  }
  after_send(result >= 0 || result == -EAGAIN || result == -EINTR ? 0 : -result, sent);
}

// `code` is errno, or 0 on success.
void TcpConnection::after_send(int code, std::size_t sent) {
  OSTRAKA_ASSERT(fd_.is_open(), "a connection that has sent data has a socket");
  if (code != 0) {
    output_.clear();
    fail(socket_error(code, "sending to " + peer_address()));
    return;
  }
  const bool blocked = !output_.empty();
  if (blocked != wants_write_) {
    wants_write_ = blocked;
    update_interest();
  }
  if (blocked) {
    if (sent != 0) {
      partly_taken_at_ = reactor_.now();
    }
    return;
  }
  if (state_ == State::lingering) {
    if (paused_) {
      shut(false);
    } else {
      ::shutdown(fd_.get(), SHUT_WR);  // keep reading until the peer closes too
    }
  } else if (above_high_water_) {
    above_high_water_ = false;
    if (handler_ != nullptr) {
      handler_->on_drained();
    }
  }
}

void TcpConnection::pause_reading() {
  paused_ = true;
  update_interest();
}

void TcpConnection::resume_reading() {
  if (!paused_) {
    return;
  }
  paused_ = false;
  update_interest();
  if (state_ == State::open && begin_ < end_ && !resuming_) {
    resuming_ = true;
    reactor_.resume_next_turn(*this);
  }
}

void TcpConnection::update_interest() {
  if (!fd_.is_open() || state_ == State::created || state_ == State::ended) {
    return;
  }
  std::uint32_t wanted = wants_write_ ? std::uint32_t{EPOLLOUT} : 0U;
  if (state_ == State::answering && wanted == 0) {
    // epoll keeps reporting a connection that both sides have closed, whatever the event mask.
    forget();
    return;
  }
  if (!paused_ && state_ != State::answering) {
    wanted |= EPOLLIN;
  }
  if (!registered_) {
    registered_ = true;
    reactor_.poller().add(fd_.get(), wanted, *this);
  } else if (wanted != interest_) {
    reactor_.poller().modify(fd_.get(), wanted, *this);
  }
  interest_ = wanted;
}

void TcpConnection::forget() {
  if (registered_) {
    reactor_.poller().remove(fd_.get(), *this);
    registered_ = false;
  }
}

void TcpConnection::on_ready(std::uint32_t events) {
  if (state_ == State::lingering) {
    linger_ready(events);
    return;
  }
  if ((events & EPOLLOUT) != 0 && can_write()) {
    flush();
  }
  if (state_ == State::answering && (events & (EPOLLERR | EPOLLHUP)) != 0) {
    shut(false);
  }
  if (state_ != State::open || handler_ == nullptr || resuming_) {
    return;
  }
  if (!paused_ && (events & (EPOLLIN | EPOLLERR | EPOLLHUP)) != 0) {
    read_some();
  } else if ((events & (EPOLLERR | EPOLLHUP)) != 0) {
    // The connection broke while reading was paused. Unless it fails here, epoll reports it
    // forever.
    int code = 0;
    socklen_t length = sizeof(code);
    ::getsockopt(fd_.get(), SOL_SOCKET, SO_ERROR, &code, &length);
    fail(socket_error(code == 0 ? ECONNRESET : code, "connection to " + peer_address()));
  }
}

bool TcpConnection::add_receive(std::uint32_t events, SocketBatch& batch) {
  if (events != EPOLLIN || state_ != State::open || paused_ || resuming_) {
    return false;
  }
  make_room();
  batch.add_receive(fd_.get(), {buffer_.get() + end_, capacity_ - end_});
  return true;
}

void TcpConnection::on_resumed() {
  resuming_ = false;
  if (state_ == State::open && !paused_ && begin_ < end_) {
    deliver();
  }
}

void TcpConnection::read_some() {
  OSTRAKA_ASSERT(fd_.is_open(), "a connection that reads has a socket");
  make_room();
  const ssize_t received = ::recv(fd_.get(), buffer_.get() + end_, capacity_ - end_, MSG_DONTWAIT);
  on_received(received < 0 ? -errno : static_cast<int>(received));
}

// A handler that ran after the batched read may have closed or paused this connection.
void TcpConnection::on_received(int result) {
  if (state_ != State::open) {
    return;
  }
  if (result < 0) {
    if (result != -EAGAIN && result != -EINTR) {
      fail(socket_error(-result, "receiving from " + peer_address()));
    }
    return;
  }
  if (result == 0) {
    if (!paused_) {  // if paused, epoll reports the end of input again later
      end_input();
    }
    return;
  }
  const auto received = static_cast<std::size_t>(result);
  end_ += received;
  filled_ = end_ == capacity_;
  if (!paused_) {
    deliver();
    recycle_buffer(received);
  }
}

void TcpConnection::deliver() {
  const std::size_t consumed = handler_->on_bytes(unconsumed());
  if (state_ != State::open) {
    return;  // the handler closed the stream
  }
  OSTRAKA_ASSERT(consumed <= end_ - begin_, "more bytes consumed than presented");
  begin_ += consumed;
  if (begin_ == end_) {
    begin_ = 0;
    end_ = 0;
  } else if (end_ - begin_ >= options_.unconsumed_bytes_max) {
    fail({base::ErrorCode::too_large, "bytes of " + peer_address() + " that nobody consumes"});
  }
}

void TcpConnection::make_room() {
  const std::size_t held = end_ - begin_;
  const bool more_waits = std::exchange(filled_, false) && capacity_ < kStreamBufferMax;
  if (!more_waits && (capacity_ - end_ >= kBufferMin || (capacity_ > 0 && end_ == 0))) {
    return;
  }
  // There is no room after the unconsumed bytes, so move them to the front. Use a larger buffer if
  // they fill more than half of the current buffer, or if the last read filled it.
  std::size_t wanted = std::max(capacity_, kBufferMin);
  if (held > wanted / 2) {
    wanted = std::max(wanted * 2, held + kBufferMin);
    if (wanted > kBufferMax) {
      wanted = std::max(wanted, last_large_);  // growing in steps would copy the data each time
    }
  } else if (more_waits) {
    wanted *= 2;
  }
  if (wanted != capacity_) {
    auto larger = std::make_unique_for_overwrite<char[]>(wanted);
    if (held > 0) {
      std::memcpy(larger.get(), buffer_.get() + begin_, held);
    }
    buffer_ = std::move(larger);
    capacity_ = wanted;
  } else if (held > 0) {
    std::memmove(buffer_.get(), buffer_.get() + begin_, held);
  }
  begin_ = 0;
  end_ = held;
}

// Frees an empty buffer that is much larger than recent reads need.
void TcpConnection::recycle_buffer(std::size_t received) {
  small_reads_ = received * 8 < capacity_ ? static_cast<std::uint16_t>(small_reads_ + 1) : 0;
  if (end_ != 0) {
    return;
  }
  std::size_t wanted = capacity_;
  if (capacity_ > kBufferMax) {
    last_large_ = std::min(capacity_, kGuessMax);
    wanted = kBufferMax;
  } else if (small_reads_ >= kSmallReadsBeforeShrinking && capacity_ > kBufferMin) {
    wanted = capacity_ / 2;
  }
  if (wanted != capacity_) {
    buffer_ = std::make_unique_for_overwrite<char[]>(wanted);
    capacity_ = wanted;
    small_reads_ = 0;
  }
}

void TcpConnection::fail(const base::Error& reason) {
  port::StreamHandler* const handler = std::exchange(handler_, nullptr);
  shut(false);
  if (handler != nullptr) {
    handler->on_closed(reason);
  }
}

// The peer may only have half-closed, so queued output and later writes are still sent.
void TcpConnection::end_input() {
  port::StreamHandler* const handler = std::exchange(handler_, nullptr);
  state_ = State::answering;
  update_interest();
  if (handler != nullptr) {
    handler->on_closed(
        {base::ErrorCode::connection_closed, peer_address() + " closed the connection"});
  }
}

bool TcpConnection::begin_linger() {
  const bool peer_ended = state_ == State::answering;
  handler_ = nullptr;
  if (!fd_.is_open() || output_.empty()) {
    shut(false);
    return false;
  }
  state_ = State::lingering;
  paused_ = peer_ended;  // after the peer's end of input there is nothing to discard
  buffer_.reset();
  capacity_ = begin_ = end_ = 0;
  update_interest();
  return true;
}

void TcpConnection::linger_ready(std::uint32_t events) {
  if ((events & EPOLLOUT) != 0) {
    flush();
  }
  if (!fd_.is_open()) {
    return;
  }
  if ((events & (EPOLLERR | EPOLLHUP)) != 0) {
    shut(false);
    return;
  }
  if ((events & EPOLLIN) == 0) {
    return;
  }
  // Discard further input. Closing with unread bytes would reset the connection, which could
  // destroy the last reply in transit.
  std::array<char, 4096> waste;
  const ssize_t received = ::recv(fd_.get(), waste.data(), waste.size(), MSG_DONTWAIT);
  if (received == 0 && !output_.empty()) {
    paused_ = true;  // the peer has half-closed and may still read
    update_interest();
  } else if (received == 0 || (received < 0 && errno != EAGAIN && errno != EINTR)) {
    shut(false);
  }
}

void TcpConnection::shut(bool reset) {
  handler_ = nullptr;
  if (state_ != State::lingering) {
    state_ = State::ended;
  }
  if (!fd_.is_open()) {
    return;
  }
  forget();
  if (flush_scheduled_) {
    flush_scheduled_ = false;
    reactor_.cancel_flush(*this);
  }
  reactor_.cancel_resume(*this);
  if (reset) {
    output_.clear();  // the user may be aborting in order to free this memory
    const linger now = {.l_onoff = 1, .l_linger = 0};
    ::setsockopt(fd_.get(), SOL_SOCKET, SO_LINGER, &now, sizeof(now));
  }
  fd_.reset();
}

}  // namespace ostraka::net::internal
