#include "gateway/memory/client_memory.h"

#include "base/assert.h"

#include <algorithm>

namespace ostraka::gateway {
namespace {

// Interval of the check for stalled connections while others wait for memory.
constexpr base::Duration kCheckInterval = base::Duration::milliseconds(250);
// A connection without progress for this long is evicted if others wait.
constexpr base::Duration kTimeout = base::Duration::seconds(2);

}  // namespace

MemoryShare::MemoryShare(ClientMemory& memory, MemoryConsumer& consumer)
    : memory_(memory), consumer_(consumer), id_(++memory.last_id_) {}

MemoryShare::~MemoryShare() { memory_.forget(*this); }

void MemoryShare::change(std::size_t counted) {
  const bool grows = counted > bytes_;
  memory_.set(*this, counted);
  if (grows) {
    memory_.make_room();
  }
}

bool MemoryShare::reserve(std::size_t bytes) {
  if (bytes <= std::max(bytes_, kUncountedBytes)) {
    return true;
  }
  // Earlier requests that still wait come first.
  if (memory_.waiting_.empty() && memory_.has_room(*this, bytes)) {
    memory_.set(*this, bytes);
    return true;
  }
  memory_.wait(*this, bytes);
  return false;
}

ClientMemory::ClientMemory(port::Executor& executor, std::size_t limit_bytes)
    : executor_(executor),
      limit_(limit_bytes),
      timer_(executor.make_timer([this] { reclaim(); })) {}

ClientMemory::~ClientMemory() {
  OSTRAKA_ASSERT(shares_.empty() && waiting_.empty(), "the shares are destroyed before the budget");
}

ClientMemory::Status ClientMemory::status() const {
  return {
      .limit_bytes = limit_, .used_bytes = used_, .waiting = waiting_.size(), .evicted = evicted_};
}

// A connection that is alone may exceed the budget; otherwise it would wait forever.
bool ClientMemory::has_room(const MemoryShare& share, std::size_t bytes) const {
  const std::size_t others = used_ - share.bytes_;
  return others == 0 || others + bytes <= limit_;
}

void ClientMemory::set(MemoryShare& share, std::size_t bytes) {
  const bool shrinks = bytes < share.bytes_;
  used_ = used_ - share.bytes_ + bytes;
  share.bytes_ = bytes;
  if (bytes == 0) {
    shares_.erase(share.id_);
  } else {
    shares_.emplace(share.id_, &share);
  }
  if (shrinks && !waiting_.empty()) {
    timer_->arm(executor_.now());
  }
}

void ClientMemory::wait(MemoryShare& share, std::size_t bytes) {
  if (!share.waits()) {
    waiting_.push_back(&share);
  }
  share.wanted_ = bytes;
  if (waiting_.size() == 1) {
    timer_->arm(executor_.now() + kCheckInterval);
  }
}

void ClientMemory::forget(MemoryShare& share) {
  if (share.waits()) {
    share.wanted_ = 0;
    std::erase(waiting_, &share);
  }
  set(share, 0);
}

MemoryShare* ClientMemory::longest_idle(bool waits) const {
  MemoryShare* found = nullptr;
  base::Instant oldest = base::Instant::never();
  for (const auto& [id, share] : shares_) {
    if (share->waits() != waits) {
      continue;
    }
    if (const base::Instant progress = share->consumer_.last_progress(); progress < oldest) {
      oldest = progress;
      found = share;
    }
  }
  return found;
}

void ClientMemory::evict(MemoryShare& share) {
  ++evicted_;
  forget(share);
  share.consumer_.evict_for_memory();
}

// Memory that is already in use cannot be refused, so connections are evicted instead.
void ClientMemory::make_room() {
  while (used_ > limit_ && shares_.size() > 1) {
    MemoryShare* share = longest_idle(false);
    share = share == nullptr ? longest_idle(true) : share;
    OSTRAKA_ASSERT(share != nullptr, "a share either waits or does not");
    evict(*share);
  }
}

void ClientMemory::serve_waiting() {
  while (!waiting_.empty() && has_room(*waiting_.front(), waiting_.front()->wanted_)) {
    MemoryShare& share = *waiting_.front();
    waiting_.pop_front();
    set(share, share.wanted_);
    share.wanted_ = 0;
    share.consumer_.on_memory_reserved();
  }
}

void ClientMemory::reclaim() {
  serve_waiting();
  if (waiting_.empty()) {
    return;
  }
  const base::Instant now = executor_.now();
  MemoryShare* const idle = longest_idle(false);
  if (idle == nullptr) {
    // Every connection that holds memory waits for more: break the deadlock.
    evict(*longest_idle(true));
  } else if (now - idle->consumer_.last_progress() >= kTimeout) {
    evict(*idle);
  }
  timer_->arm(now + kCheckInterval);
}

}  // namespace ostraka::gateway
