#include "leaderless/internal/outbox.h"

#include "model/shard.h"

namespace ostraka::leaderless {
namespace {

constexpr std::size_t kFrameBytesUsual = 256U << 10;
// While the disk hangs.
constexpr std::size_t kHeldBytesMax = 32U << 20;

}  // namespace

void Outbox::send(model::NodeId to, const Message& message) {
  std::string& frame = frames_[to];
  append_message(frame, message);
  if (frame.size() >= kFrameBytesUsual) {
    flush(to, frame);
  }
  added_();
}

void Outbox::send_when_durable(Ticket ticket, model::NodeId to, const Message& message) {
  if (held_bytes_ < kHeldBytesMax) {
    std::string& held = held_[{ticket, to}];
    held_bytes_ -= held.size();
    append_message(held, message);
    held_bytes_ += held.size();
  }
}

void Outbox::on_durable(Ticket durable) {
  for (; !held_.empty() && held_.begin()->first.first <= durable; held_.erase(held_.begin())) {
    const auto& [to, messages] = *held_.begin();
    frames_[to.second] += messages;
    held_bytes_ -= messages.size();
    added_();
  }
}

void Outbox::flush() {
  for (auto& [to, frame] : frames_) {
    if (!frame.empty()) {
      flush(to, frame);
    }
  }
}

void Outbox::flush(model::NodeId to, std::string& frame) {
  static_cast<void>(transport_.send_frame(to, peer::Channel::bulk, peer::FrameType::leaderless,
                                          model::kHomeShard, frame));
  frame.clear();
  if (frame.capacity() > 2 * kFrameBytesUsual) {
    frame.shrink_to_fit();
  }
}

}  // namespace ostraka::leaderless
