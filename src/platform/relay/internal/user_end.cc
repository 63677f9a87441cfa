#include "platform/relay/internal/user_end.h"

#include "base/assert.h"

#include <algorithm>
#include <utility>

namespace ostraka::relay::internal {
namespace {

// How far the socket may read ahead of the handler. Every paused stream may hold this much and one
// more read. A smaller window makes a long pipeline wait for credit.
constexpr std::size_t kInputWindow = 32U << 10;
// While a large request arrives, the window grows with it up to this size.
constexpr std::size_t kInputWindowMax = 1U << 20;
// The limit on unconsumed input, as for a TCP stream (platform/net/network.h).
constexpr std::size_t kHeldBytesMax = 128U << 20;

}  // namespace

void UserEnd::start(port::StreamHandler& handler) {
  OSTRAKA_ASSERT(credit_ == 0 && !is_closed_, "start() is called once, on an open stream");
  handler_ = &handler;
  give_credit();
}

void UserEnd::scan_input(port::InputScanner scanner) {
  if (!is_closed_) {
    outbox_.add(id_, std::move(scanner));
  }
}

void UserEnd::write(base::ByteView bytes) {
  if (!can_write_ || bytes.empty()) {
    return;
  }
  if (!outbox_.ends_with<Output>(id_)) {
    outbox_.add(id_, Output{});
  }
  outbox_.append(bytes);
  note_written(bytes.size());
}

void UserEnd::write(base::Buffer buffer) {
  if (can_write_ && !buffer.empty()) {
    note_written(buffer.size());
    outbox_.add(id_, std::move(buffer));
  }
}

// Output counts as pending until the socket's report arrives. Without the time of the write, a
// subscriber that gets a message after a long silence would look like a client that has stalled.
void UserEnd::note_written(std::size_t bytes) {
  if (written_ == sent_) {
    progress_at_ = outbox_.executor().now();
  }
  written_ += bytes;
  is_above_high_water_ = is_above_high_water_ || pending_bytes() > kHighWaterBytes;
}

void UserEnd::on_sent(std::uint64_t position) {
  sent_ = position;
  if (sent_ < written_) {
    progress_at_ = outbox_.executor().now();
  } else if (std::exchange(is_above_high_water_, false) && handler_ != nullptr) {
    handler_->on_drained();
  }
}

void UserEnd::resume_reading() {
  if (!std::exchange(is_paused_, false) || handler_ == nullptr ||
      std::exchange(is_resuming_, true)) {
    return;
  }
  outbox_.executor().post([weak = weak_from_this()] {
    if (const auto self = weak.lock(); self != nullptr && self->is_resuming_) {
      self->present({});
    }
  });
}

void UserEnd::close(bool is_abort) {
  if (!std::exchange(is_closed_, true)) {
    handler_ = nullptr;
    can_write_ = false;
    outbox_.add(id_, Close{.is_abort = is_abort});
  }
}

void UserEnd::on_input(base::ByteView bytes, base::ByteView notes) {
  if (handler_ == nullptr) {
    return;
  }
  if (!notes.empty()) {
    handler_->on_notes(received_, notes);
  }
  received_ += bytes.size();
  if (is_paused_ || !held_.empty()) {
    held_.append(bytes);
    present({});
  } else {
    present(bytes);
  }
}

// Presents `fresh` if no input is held, which saves a copy, and otherwise the held input.
void UserEnd::present(base::ByteView fresh) {
  is_resuming_ = false;
  if (handler_ == nullptr || is_paused_) {
    return;
  }
  if (const base::ByteView input = held_.empty() ? fresh : held(); !input.empty()) {
    const std::size_t consumed = handler_->on_bytes(input);
    OSTRAKA_ASSERT(consumed <= input.size(), "more bytes consumed than presented");
    if (handler_ == nullptr) {
      return;  // the handler closed the stream
    }
    keep_unconsumed(fresh, consumed);
  }
  if (held().size() >= kHeldBytesMax) {
    end_ = base::Error{base::ErrorCode::too_large, "bytes that nobody consumes"};
    port::StreamHandler* const handler = handler_;
    close(/*is_abort=*/true);
    handler->on_closed(*end_);
  } else if (!end_.has_value()) {
    give_credit();
  } else if (!is_paused_ && !is_resuming_) {
    report_end();
  }
}

void UserEnd::keep_unconsumed(base::ByteView fresh, std::size_t consumed) {
  if (held_.empty()) {
    held_ = fresh.substr(consumed);
    return;
  }
  held_from_ += consumed;
  // A new string, so that the memory of a large request is freed.
  if (held_from_ >= held().size()) {
    std::string(held()).swap(held_);
    held_from_ = 0;
  }
}

// A handler that has paused gets more input only in place of what it has consumed. Otherwise a
// pipeline that it takes in small parts would accumulate here.
void UserEnd::give_credit() {
  const std::size_t unconsumed = held().size();
  const std::uint64_t position =
      is_paused_ || is_resuming_
          ? received_ - unconsumed + kInputWindow
          : received_ + std::clamp(unconsumed, kInputWindow, kInputWindowMax);
  if (position >= credit_ + (kInputWindow / 2)) {
    credit_ = position;
    outbox_.add(id_, Credit{.position = position});
  }
}

void UserEnd::on_ended(Ended ended) {
  if (!end_.has_value()) {
    end_ = std::move(ended.reason);
  }
  if (!ended.is_half_closed) {
    can_write_ = false;
    report_end();  // also while paused, because a pause may be waiting for this client to read
  } else if (!is_paused_ && !is_resuming_) {
    report_end();
  }
}

void UserEnd::report_end() {
  if (port::StreamHandler* const handler = std::exchange(handler_, nullptr)) {
    handler->on_closed(*end_);
  }
}

}  // namespace ostraka::relay::internal
