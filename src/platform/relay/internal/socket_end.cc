#include "platform/relay/internal/socket_end.h"

#include <algorithm>
#include <utility>

namespace ostraka::relay::internal {
namespace {

// A socket has no callback for a small write, so a timer checks its progress. The timers of all
// sockets fire at multiples of this period, so that their reports share one message. Usually the
// client's next request has carried the report before.
constexpr std::int64_t kCheckPeriodNs = 10'000'000;
// The user may be waiting for this much output to drain, so it is checked in the next turn.
constexpr std::uint64_t kPromptCheckBytes = kHighWaterBytes / 4;
// The checks of a client that does not read become rarer.
constexpr base::Duration kCheckDelayMin = base::Duration::milliseconds(1);
constexpr base::Duration kCheckDelayMax = base::Duration::milliseconds(128);

}  // namespace

SocketEnd::SocketEnd(Outbox<SocketEvent>& outbox, StreamId id, std::unique_ptr<port::Stream> socket)
    : outbox_(outbox),
      id_(id),
      socket_(std::move(socket)),
      check_(outbox.executor().make_timer([this] { check_output(); })) {}

void SocketEnd::allow_input(std::uint64_t position) {
  if (std::exchange(credit_, position) == 0) {
    socket_->start(*this);
  } else if (is_paused_ && received_ < credit_) {
    is_paused_ = false;
    socket_->resume_reading();
  }
}

// Takes everything, so the input exceeds the credit by at most one read.
std::size_t SocketEnd::on_bytes(base::ByteView bytes) {
  report_output();
  std::string notes;
  if (scanner_) {
    scanner_(bytes, notes);
  }
  outbox_.add(id_, Input{.notes_size = notes.size()});
  outbox_.append(bytes);
  outbox_.append(notes);
  received_ += bytes.size();
  if (received_ >= credit_) {
    is_paused_ = true;
    socket_->pause_reading();
  }
  return bytes.size();
}

void SocketEnd::on_closed(const base::Error& reason) {
  has_ended_ = true;
  outbox_.add(id_, Ended{.reason = reason, .is_half_closed = socket_->is_half_closed()});
}

void SocketEnd::write(base::ByteView bytes) {
  socket_->write(bytes);
  note_written(bytes.size());
}

void SocketEnd::write(base::Buffer buffer) {
  const std::size_t size = buffer.size();
  socket_->write(std::move(buffer));
  note_written(size);
}

void SocketEnd::note_written(std::size_t bytes) {
  written_ += bytes;
  check_delay_ = {};
  if (!is_check_scheduled_ || written_ - reported_ >= kPromptCheckBytes) {
    schedule_check();
  }
}

void SocketEnd::schedule_check() {
  std::int64_t at = (outbox_.executor().now() + check_delay_).as_nanoseconds();
  if (written_ - reported_ < kPromptCheckBytes) {
    at += kCheckPeriodNs - (at % kCheckPeriodNs);
  }
  is_check_scheduled_ = true;
  check_->arm(base::Instant::from_nanoseconds(at));
}

void SocketEnd::check_output() {
  is_check_scheduled_ = false;
  if (has_ended_ && !socket_->is_half_closed()) {
    // A socket that breaks after a half-close calls nobody. Its output will never be sent.
    outbox_.add(id_, Ended{.reason = {base::ErrorCode::connection_closed, "the connection broke"}});
    return;
  }
  report_output();
  if (reported_ < written_) {
    check_delay_ = std::clamp(check_delay_ + check_delay_, kCheckDelayMin, kCheckDelayMax);
    schedule_check();
  }
}

void SocketEnd::report_output() {
  // With TLS, the pending bytes include the overhead of the records.
  const std::uint64_t sent = written_ - std::min<std::uint64_t>(written_, socket_->pending_bytes());
  if (sent > reported_) {
    reported_ = sent;
    outbox_.add(id_, Sent{.position = sent});
  }
}

}  // namespace ostraka::relay::internal
