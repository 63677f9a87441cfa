#include "platform/tls/internal/connection.h"

#include "base/assert.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace ostraka::tls::internal {
namespace {

// The limit on unconsumed input, as for a plain stream (platform/net/network.h).
constexpr std::size_t kUnconsumedMax = 128U << 20;
// How far encryption runs ahead of the kernel. The underlying stream calls on_drained only for a
// queue that exceeded its high-water mark, so every batch, including the last, must exceed it.
constexpr std::size_t kWindow = 512U << 10;
constexpr std::size_t kLastBatch = 256U << 10;
constexpr std::size_t kStep = 64U << 10;
// Shared scratch buffers larger than this are freed.
constexpr std::size_t kRoomKept = 1U << 20;

void give_back(std::string& room, std::string used) {
  if (used.capacity() > room.capacity() && used.capacity() <= kRoomKept) {
    room = std::move(used);
  }
  room.clear();
}

}  // namespace

Connection::Connection(EncryptionBatch& work, const Credentials& credentials, Role role,
                       std::unique_ptr<port::Stream> stream)
    : work_(work), credentials_(credentials), role_(std::move(role)), stream_(std::move(stream)) {}

Connection::~Connection() { close(); }

void Connection::handshake(OnHandshake on_greeted) {
  on_handshake_ = std::move(on_greeted);
  stream_->start(*this);
  if (role_.is_client) {
    continue_handshake({});
  }
}

std::size_t Connection::on_bytes(base::ByteView bytes) {
  const auto self = shared_from_this();
  if (state_ == State::greeted) {
    stream_->pause_reading();
    return 0;
  }
  if (state_ == State::handshake) {
    continue_handshake(bytes);
  } else if (state_ == State::open && !end_.has_value()) {
    receive(bytes);
  }
  return bytes.size();
}

// Handshake steps run on a pool thread: a signature takes up to a few milliseconds, which would
// stall other clients.
void Connection::continue_handshake(base::ByteView bytes) {
  if (session_ == nullptr) {
    session_ = std::make_shared<Session>(credentials_, role_);
  }
  stream_->pause_reading();
  auto step = std::make_shared<Step>();
  step->received = bytes;
  work_.executor().run_blocking(
      work_.lane(),
      [session = session_, step] {
        step->status = session->receive(step->received, step->plain, step->cipher);
      },
      [weak = weak_from_this(), step] {
        if (const auto self = weak.lock(); self != nullptr && self->state_ == State::handshake) {
          self->end_step(*step);
        }
      });
}

void Connection::end_step(Step& step) {
  stream_->write(base::ByteView(step.cipher));
  if (!step.status.has_value()) {
    refuse(step.status.error());
    return;
  }
  if (!session_->is_established()) {
    stream_->resume_reading();
    return;
  }
  held_ = std::move(step.plain);
  peer_names_ = session_->peer_names();
  state_ = State::greeted;
  if (session_->has_peer_ended()) {
    end_ = base::Error{base::ErrorCode::connection_closed, "closed after the handshake"};
  }
  std::exchange(on_handshake_, nullptr)({});
}

void Connection::refuse(const base::Error& reason) {
  state_ = State::ended;
  stream_.reset();  // the alert with the reason is still sent
  std::exchange(on_handshake_, nullptr)(std::unexpected(reason));
}

void Connection::start(port::StreamHandler& handler) {
  OSTRAKA_ASSERT(state_ == State::greeted, "start() is called once, on a valid stream");
  state_ = State::open;
  handler_ = &handler;
  if (!paused_) {
    stream_->resume_reading();
  }
  present_next_turn();
}

void Connection::receive(base::ByteView bytes) {
  std::string plain;
  plain.swap(held_.empty() ? work_.plain : held_);
  std::string cipher;  // output is rare here: the response to a key update
  const base::Status status = session_->receive(bytes, plain, cipher);
  if (!cipher.empty()) {
    stream_->write(base::ByteView(cipher));
  }
  if (session_->has_peer_ended()) {
    end_ = base::Error{base::ErrorCode::connection_closed, "the peer closed the connection"};
  }
  present(std::move(plain));
  if (!status.has_value()) {
    fail(status.error());
  }
}

void Connection::present(std::string plain) {
  std::size_t consumed = 0;
  if (!paused_ && !plain.empty()) {
    consumed = handler_->on_bytes(plain);
    OSTRAKA_ASSERT(consumed <= plain.size(), "more bytes consumed than presented");
  }
  if (handler_ == nullptr) {
    return;  // the handler closed the stream
  }
  const std::size_t left = plain.size() - consumed;
  if (left >= plain.capacity() / 2) {
    plain.erase(0, consumed);
    held_ = std::move(plain);
  } else {
    held_.assign(plain, consumed);
    give_back(work_.plain, std::move(plain));
  }
  if (left >= kUnconsumedMax) {
    fail({base::ErrorCode::too_large, "bytes that nobody consumes"});
  } else if (end_.has_value() && !paused_) {
    end_input(*end_);
  }
}

void Connection::present_next_turn() {
  work_.executor().post([weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self != nullptr && self->state_ == State::open && !self->paused_) {
      self->present(std::exchange(self->held_, {}));
    }
  });
}

void Connection::pause_reading() {
  paused_ = true;
  if (stream_ != nullptr) {
    stream_->pause_reading();
  }
}

void Connection::resume_reading() {
  if (std::exchange(paused_, false) && stream_ != nullptr) {
    stream_->resume_reading();
    present_next_turn();
  }
}

void Connection::write(base::ByteView bytes) {
  if (stream_ != nullptr) {
    queue_.append(bytes);
    schedule();
  }
}

void Connection::write(base::Buffer buffer) {
  if (stream_ != nullptr) {
    queue_.append(std::move(buffer));
    schedule();
  }
}

void Connection::schedule() {
  if (!scheduled_ && !queue_.empty()) {
    scheduled_ = true;
    work_.encrypt_at_end(*this);
  }
}

void Connection::encrypt() {
  const auto self = shared_from_this();
  scheduled_ = false;
  encrypt_some(kWindow);
}

void Connection::encrypt_some(std::size_t window) {
  std::string cipher = std::exchange(work_.cipher, {});
  base::Status status;
  while (status.has_value() && !queue_.empty() &&
         (stream_->pending_bytes() < window || queue_.bytes() <= kLastBatch)) {
    const base::ByteView next = queue_.front().substr(0, kStep);
    status = session_->send(next, cipher);
    queue_.consume(next.size());
    stream_->write(base::ByteView(cipher));
    cipher.clear();
  }
  give_back(work_.cipher, std::move(cipher));
  if (!status.has_value()) {
    fail(status.error());
  }
}

std::size_t Connection::pending_bytes() const {
  return stream_ == nullptr ? 0 : queue_.bytes() + stream_->pending_bytes();
}

base::Instant Connection::partly_taken_at() const {
  return stream_ == nullptr ? partly_taken_at_
                            : std::max(partly_taken_at_, stream_->partly_taken_at());
}

// The peer may end the session (close_notify) while the underlying stream is still open.
bool Connection::is_half_closed() const {
  return stream_ != nullptr && (!has_stream_ended_ || stream_->is_half_closed());
}

void Connection::on_drained() {
  const auto self = shared_from_this();
  if (!queue_.empty()) {
    partly_taken_at_ = work_.executor().now();
    encrypt_some(kWindow);
  } else if (handler_ != nullptr) {
    handler_->on_drained();
  }
}

void Connection::on_closed(const base::Error& reason) {
  const auto self = shared_from_this();
  has_stream_ended_ = true;
  if (state_ == State::handshake) {
    refuse(reason);
  } else if (state_ == State::greeted) {
    end_ = reason;
  } else if (state_ == State::open) {
    end_input(reason);
  }
}

// The peer may only have half-closed, so queued output and later writes are still sent.
void Connection::end_input(const base::Error& reason) {
  state_ = State::ended;
  // NOLINTNEXTLINE(performance-unnecessary-copy-initialization)
  const base::Error told = reason;  // copied: the handler may destroy its owner
  std::exchange(handler_, nullptr)->on_closed(told);
}

void Connection::fail(const base::Error& reason) {
  stream_.reset();
  queue_ = {};
  if (handler_ != nullptr) {
    end_input(reason);
  }
}

void Connection::close() {
  handler_ = nullptr;
  on_handshake_ = nullptr;
  if (std::exchange(scheduled_, false)) {
    work_.cancel(*this);
  }
  const bool was_established = std::exchange(state_, State::ended) != State::handshake;
  if (stream_ == nullptr) {
    return;
  }
  if (was_established) {
    encrypt_some(std::numeric_limits<std::size_t>::max());
  }
  if (stream_ != nullptr && was_established) {
    std::string cipher;
    session_->end(cipher);
    stream_->write(base::ByteView(cipher));
  }
  stream_.reset();  // the stream closes after sending its queued output
}

void Connection::abort() {
  if (stream_ != nullptr) {
    stream_->abort();
    stream_.reset();
  }
  close();
}

}  // namespace ostraka::tls::internal
