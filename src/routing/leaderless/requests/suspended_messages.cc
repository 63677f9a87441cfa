#include "routing/leaderless/requests/suspended_messages.h"

#include <algorithm>

namespace ostraka::leaderless {
namespace {

constexpr std::size_t kSuspendedBytesMax = 128U << 20;
// The bookkeeping of a message and its fetch.
constexpr std::size_t kSuspendedBytesEach = 1024;
// A message waits for at most this fraction of the grace period. A record that was merged much
// later could bring back a value whose tombstone has been collected.
constexpr std::int64_t kGraceParts = 4;

std::size_t bytes_to_suspend(const Message& message) {
  return kSuspendedBytesEach + message.key.size() + message.body.size();
}

}  // namespace

void SuspendedMessages::suspend(Wait wait, model::NodeId from, const Message& message) {
  if (bytes_ >= kSuspendedBytesMax) {
    drop(from, message);
    return;
  }
  bytes_ += bytes_to_suspend(message);
  if (wait.number == 0) {
    wait.number = next_number_++;
    wait.since = context_.now();
  }
  Suspended& kept = suspended_[wait.number];
  kept.wait = std::move(wait);
  kept.from = from;
  kept.message = message;
  kept.key = std::exchange(kept.message.key, {});
  kept.body = std::exchange(kept.message.body, {});
}

void SuspendedMessages::resume(std::uint64_t number) {
  Suspended kept = std::move(suspended_.extract(number).mapped());
  kept.message.key = kept.key;
  kept.message.body = kept.body;
  bytes_ -= bytes_to_suspend(kept.message);
  if (context_.now() - kept.wait.since >= context_.options.grace / kGraceParts) {
    drop(kept.from, kept.message);
  } else {
    resumed_ = std::move(kept.wait);
    handle_again_(kept.from, kept.message);
    resumed_ = {};
  }
  on_progress_();
}

void SuspendedMessages::drop(model::NodeId from, const Message& message) {
  if (message.kind != Kind::done) {
    context_.refuse(from, message.id, {base::ErrorCode::busy, "the disk does not keep up"});
  }
}

std::uint64_t SuspendedMessages::oldest_put() const {
  const auto found = std::ranges::find(suspended_, Kind::put,
                                       [](const auto& each) { return each.second.message.kind; });
  return found == suspended_.end() ? next_number_ : found->first;
}

void SuspendedMessages::clear() {
  suspended_.clear();
  bytes_ = 0;
}

}  // namespace ostraka::leaderless
