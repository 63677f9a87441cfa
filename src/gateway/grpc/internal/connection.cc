#include "gateway/grpc/internal/connection.h"

#include "base/assert.h"
#include "port/http2.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::grpc {
namespace {

// It is above every stream's high-water mark, so that on_drained is sure to follow.
constexpr std::size_t kSocketBytesMax = 512U << 10;

}  // namespace

Connection::Connection(Context& context, std::uint64_t id, std::unique_ptr<port::Stream> stream)
    : context_(context),
      id_(id),
      stream_(std::move(stream)),
      common_name_(stream_->certified_common_name()),
      accepted_at_(context.executor.now()),
      received_at_(accepted_at_) {
  if (context.options.memory != nullptr) {
    share_.emplace(*context.options.memory, *this);
  }
}

Connection::~Connection() {
  OSTRAKA_ASSERT(!is_open(), "a handler's destructor cannot write to a dying connection");
}

void Connection::close() {
  if (is_open()) {
    stream_.reset();
    share_.reset();
    context_.on_closed(id_);
  }
}

void Connection::abort() {
  if (is_open()) {
    ++context_.stats.refused;
    stream_->abort();
    close();
  }
}

std::size_t Connection::on_bytes(base::ByteView bytes) {
  received_at_ = context_.executor.now();
  if (transport_ == nullptr) {
    if (bytes.starts_with(port::kHttp2Preface)) {
      transport_ = make_http2_transport(*this);
    } else if (port::kHttp2Preface.starts_with(bytes)) {
      return 0;
    } else {
      transport_ = make_http1_transport(*this);
    }
  }
  std::size_t used = transport_->on_bytes(bytes);
  if (successor_ != nullptr) {
    transport_ = std::move(successor_);
    used += is_open() ? transport_->on_bytes(bytes.substr(used)) : 0;
  }
  context_.stats.received_bytes += used;
  schedule_flush();
  return used;
}

void Connection::note_write(std::size_t bytes) {
  context_.stats.sent_bytes += bytes;
  if (stream_->pending_bytes() == 0) {
    queued_at_ = context_.executor.now();
  }
}

void Connection::write(base::ByteView bytes) {
  if (is_open() && !bytes.empty()) {
    note_write(bytes.size());
    stream_->write(bytes);
  }
}

void Connection::write(base::Buffer buffer) {
  if (is_open()) {
    note_write(buffer.size());
    stream_->write(std::move(buffer));
  }
}

void Connection::set_reading(bool is_reading) {
  if (!is_open()) {
    return;
  }
  if (is_reading) {
    stream_->resume_reading();
  } else {
    stream_->pause_reading();
  }
}

std::size_t Connection::room() const {
  return is_open() ? kSocketBytesMax - std::min(stream_->pending_bytes(), kSocketBytesMax) : 0;
}

void Connection::schedule_flush() {
  if (is_open() && !std::exchange(is_flush_scheduled_, true)) {
    context_.executor.post_end_of_turn(tasks_.guard([this] { flush(); }));
  }
}

void Connection::flush() {
  is_flush_scheduled_ = false;
  if (is_open()) {
    transport_->flush();
    count_memory();
  }
}

// May evict this connection or others.
void Connection::count_memory() {
  if (share_.has_value()) {
    share_->hold(transport_->held_bytes() + stream_->pending_bytes());
  }
}

base::Instant Connection::write_progress() const {
  return std::max(queued_at_, stream_->partly_taken_at());
}

base::Instant Connection::last_progress() { return std::max(received_at_, write_progress()); }

void Connection::retire() {
  is_retired_ = true;
  transport_->retire();
  schedule_flush();
}

void Connection::drain() {
  if (transport_ == nullptr) {
    close();
  } else if (is_open()) {
    transport_->drain_calls();
    retire();
  }
}

void Connection::check_time(base::Instant now) {
  if (!is_open()) {
    return;
  }
  const ServerOptions& options = context_.options;
  if (transport_ == nullptr) {
    if (now - accepted_at_ > options.request_timeout) {
      abort();
    }
    return;
  }
  // An open call stops sending while its client does not read, and continues later. The client
  // memory budget bounds what such connections hold, and TCP detects a peer that is gone.
  if (!has_calls() && stream_->pending_bytes() > 0 &&
      now - write_progress() > options.write_timeout) {
    abort();
    return;
  }
  if (!has_calls() && stream_->pending_bytes() == 0) {
    const base::Duration idle = now - last_progress();
    if (is_retired_ && idle > options.request_timeout) {
      close();  // the client has ignored GOAWAY
      return;
    }
    if (!is_retired_ && idle > options.idle_timeout) {
      retire();
    }
  }
  transport_->check_time(now);
  count_memory();  // a short queue empties without on_drained
}

}  // namespace ostraka::gateway::grpc
