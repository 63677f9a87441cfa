#include "routing/leaderless/internal/outbox.h"

#include "base/assert.h"
#include "model/shard.h"

namespace ostraka::leaderless {
namespace {

constexpr std::size_t kFrameBytesUsual = 256U << 10;
// Limits the memory of held messages while the disk is stalled.
constexpr std::size_t kHeldBytesMax = 32U << 20;

// A longer delay means fewer frames and wakeups, but more replica lag. A write whose coordinator's
// disk is stalled waits this long for the other replicas, in each direction.
constexpr base::Duration kUnhurriedDelay = base::Duration::milliseconds(2);

}  // namespace

Outbox::Outbox(port::Executor& executor, peer::Transport& transport, std::function<void()> added)
    : executor_(executor),
      transport_(transport),
      added_(std::move(added)),
      timer_(executor.make_timer([this] { flush_low_priority(); })) {}

void Outbox::send(model::NodeId to, const Message& message) {
  Frame& frame = frames_[to];
  append_message(frame.messages, message);
  note_added(frame, !message.is_low_priority);
  if (frame.messages.size() >= kFrameBytesUsual) {
    flush(to, frame);
  }
}

void Outbox::send_when_durable(Ticket ticket, model::NodeId to, const Message& message) {
  if (held_bytes_ < kHeldBytesMax) {
    Frame& held = held_[{ticket, to}];
    held_bytes_ -= held.messages.size();
    append_message(held.messages, message);
    held_bytes_ += held.messages.size();
    held.is_due = held.is_due || !message.is_low_priority;
  }
}

void Outbox::on_durable(Ticket durable) {
  for (; !held_.empty() && held_.begin()->first.first <= durable; held_.erase(held_.begin())) {
    const auto& [to, held] = *held_.begin();
    Frame& frame = frames_[to.second];
    frame.messages += held.messages;
    OSTRAKA_ASSERT(held_bytes_ >= held.messages.size(), "each held answer is counted once");
    held_bytes_ -= held.messages.size();
    note_added(frame, held.is_due);
  }
}

void Outbox::note_added(Frame& frame, bool is_due) {
  if (is_due) {
    frame.is_due = true;
    added_();
  } else if (!std::exchange(is_armed_, true)) {
    timer_->arm(executor_.now() + kUnhurriedDelay);
  }
}

void Outbox::flush() {
  for (auto& [to, frame] : frames_) {
    if (frame.is_due) {
      flush(to, frame);
    }
  }
}

void Outbox::flush_low_priority() {
  is_armed_ = false;
  for (auto& [to, frame] : frames_) {
    if (!frame.messages.empty()) {
      flush(to, frame);
    }
  }
}

void Outbox::flush(model::NodeId to, Frame& frame) {
  static_cast<void>(transport_.send_frame(to, peer::Channel::bulk, peer::FrameType::leaderless,
                                          model::kMetaShard, frame.messages));
  frame.is_due = false;
  frame.messages.clear();
  if (frame.messages.capacity() > 2 * kFrameBytesUsual) {
    frame.messages.shrink_to_fit();
  }
}

}  // namespace ostraka::leaderless
