#include "gateway/resp/connection/client_socket.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

// From this size on, replies are handed over instead of copied.
constexpr std::size_t kHandOverBytes = 32U << 10;

}  // namespace

void ClientSocket::begin_input(std::size_t presented) {
  ++server_.statistics.reads;
  server_.statistics.bytes_in += presented - std::min(unparsed_bytes_, presented);
  is_processing_input_ = true;
}

// A window begins with the first bytes of a request, and whenever a request was completed.
void ClientSocket::end_input(std::size_t unparsed, base::Instant read_at) {
  is_processing_input_ = false;
  if (unparsed_bytes_ == 0 || unparsed < unparsed_bytes_) {
    window_started_ = read_at;
    bytes_at_window_start_ = unparsed;
  }
  unparsed_bytes_ = unparsed;
}

void ClientSocket::stop_reading() {
  if (is_open_ && !is_reading_stopped_) {
    is_reading_stopped_ = true;
    stream_->pause_reading();
  }
}

void ClientSocket::resume_reading() {
  is_reading_stopped_ = false;
  window_started_ = server_.executor.now();
  bytes_at_window_start_ = unparsed_bytes_;
  stream_->resume_reading();
}

bool ClientSocket::check_starved(base::Instant now) {
  const ConnectionLimits& limits = server_.options.connection;
  if (unparsed_bytes_ == 0 || is_reading_stopped_ ||
      now - window_started_ < limits.progress_window) {
    return false;
  }
  const bool starved = unparsed_bytes_ < bytes_at_window_start_ + limits.progress_bytes_min;
  window_started_ = now;
  bytes_at_window_start_ = unparsed_bytes_;
  return starved;
}

void ClientSocket::write(std::string& output) {
  ++server_.statistics.writes;
  server_.statistics.bytes_out += output.size();
  if (output.size() >= kHandOverBytes) {
    note_large_reply();
    stream_->write(base::Buffer::take(std::exchange(output, {})));
  } else {
    stream_->write(output);
    output.clear();
  }
}

base::Instant ClientSocket::last_output_progress() const {
  return std::max(large_reply_at_, stream_->partly_taken_at());
}

}  // namespace ostraka::gateway::resp
