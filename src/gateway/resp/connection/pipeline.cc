#include "gateway/resp/connection/pipeline.h"

#include <utility>

namespace ostraka::gateway::resp {
namespace {

// A reply buffer that grew beyond this is not kept.
constexpr std::size_t kReplyBytesRetained = 4096;

}  // namespace

void Slot::recycle() {
  command = {};
  next = nullptr;
  done = false;
  flight.reset();
  transaction.reset();
  postponed.clear();
  request.clear();
  reply.clear();
  if (reply.capacity() > kReplyBytesRetained) {
    reply.shrink_to_fit();
  }
}

Slot& SlotPool::take() {
  if (free_.empty()) {
    all_.push_back(std::make_unique<Slot>());
    return *all_.back();
  }
  Slot& slot = *free_.back();
  free_.pop_back();
  return slot;
}

void SlotPool::give_back(Slot& slot) {
  slot.recycle();
  free_.push_back(&slot);
}

Pipeline::~Pipeline() {
  while (head_ != nullptr) {
    Slot* const slot = head_;
    head_ = slot->next;
    slot->reads.reset();
    slot->is_parked = false;
    pool_.give_back(*slot);
  }
}

Slot& Pipeline::push(SlotOwner& owner) {
  Slot& slot = pool_.take();
  slot.owner = &owner;
  if (tail_ == nullptr) {
    head_ = &slot;
  } else {
    tail_->next = &slot;
  }
  tail_ = &slot;
  ++size_;
  return slot;
}

void Pipeline::pop_finished(std::string& out) {
  while (head_ != nullptr && head_->done) {
    Slot* const slot = head_;
    if (!slot->is_silent) {
      out.append(slot->reply);
    }
    if (slot->reads != nullptr) [[unlikely]] {
      std::exchange(slot->reads, nullptr)->append_invalidations(out);
    }
    head_ = slot->next;
    if (head_ == nullptr) {
      tail_ = nullptr;
    }
    --size_;
    pool_.give_back(*slot);
  }
}

}  // namespace ostraka::gateway::resp
