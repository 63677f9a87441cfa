#include "base/assert.h"
#include "platform/engine_memory/internal/engine.h"

#include <algorithm>
#include <utility>

namespace ostraka::engine_memory {

Snapshot::Snapshot(std::shared_ptr<State> state) : state_(std::move(state)), sequence_(0) {
  const std::scoped_lock lock(state_->mutex);
  sequence_ = state_->map.retain();
  epoch_ = state_->readable_epoch();
}

Snapshot::~Snapshot() {
  const std::scoped_lock lock(state_->mutex);
  state_->map.release(sequence_);
}

// The snapshot may be released before the iterator, so the iterator pins its view itself.
Iterator::Iterator(std::shared_ptr<State> state, port::FamilyRange range,
                   const port::EngineSnapshot* snapshot)
    : state_(std::move(state)), range_(std::move(range)), sequence_(0) {
  const std::scoped_lock lock(state_->mutex);
  sequence_ = snapshot == nullptr
                  ? state_->map.retain()
                  : state_->map.retain_at(static_cast<const Snapshot*>(snapshot)->sequence());
  epoch_ = snapshot == nullptr ? state_->readable_epoch()
                               : static_cast<const Snapshot*>(snapshot)->epoch();
}

Iterator::~Iterator() {
  const std::scoped_lock lock(state_->mutex);
  state_->map.release(sequence_);
}

base::Status Iterator::status() const { return epoch_ == state_->epoch ? status_ : ended(); }

bool Iterator::begin_read() {
  value_.reset();
  status_ = state_->check_read(epoch_);
  return status_.has_value();
}

void Iterator::settle_forward(VersionedMap::Map::const_iterator at) {
  if (!begin_read()) {
    return;
  }
  const auto& map = state_->map.map(range_.family);
  for (; at != map.end() && (range_.upper.empty() || at->first < range_.upper); ++at) {
    if (const ValuePtr* value = VersionedMap::visible(at->second, sequence_); value != nullptr) {
      at_ = at;
      value_ = *value;
      break;
    }
  }
  check_in_memory(port::EngineMiss::Kind::forward);
}

void Iterator::settle_backward(VersionedMap::Map::const_iterator end) {
  if (!begin_read()) {
    return;
  }
  const auto& map = state_->map.map(range_.family);
  for (auto at = end; at != map.begin();) {
    --at;
    if (at->first < range_.lower) {
      break;
    }
    if (const ValuePtr* value = VersionedMap::visible(at->second, sequence_); value != nullptr) {
      at_ = at;
      value_ = *value;
      break;
    }
  }
  check_in_memory(port::EngineMiss::Kind::backward);
}

// Finding the end of a range reads its bound, so that step can miss too.
void Iterator::check_in_memory(port::EngineMiss::Kind direction) {
  if (state_->cache == nullptr || (!range_.upper.empty() && range_.lower >= range_.upper)) {
    return;
  }
  const bool is_forward = direction == port::EngineMiss::Kind::forward;
  port::EngineMiss miss{
      .kind = direction, .family = range_.family, .lower = range_.lower, .upper = range_.upper};
  const std::string& bound = is_forward ? range_.upper : range_.lower;
  const std::string& key = value_ != nullptr ? at_->first : bound;
  if (value_ == nullptr) {
    miss = {.family = range_.family, .lower = bound};
  } else if (is_forward) {
    miss.lower = key;
  } else {
    miss.upper = key + '\0';
  }
  status_ = state_->cache->read(key, std::move(miss));
  if (!status_.has_value()) {
    value_.reset();
  }
}

void Iterator::seek(base::ByteView key) {
  const std::scoped_lock lock(state_->mutex);
  settle_forward(
      state_->map.map(range_.family).lower_bound(std::max(key, base::ByteView(range_.lower))));
}

void Iterator::seek_first() { seek(range_.lower); }

void Iterator::seek_last() {
  const std::scoped_lock lock(state_->mutex);
  const auto& map = state_->map.map(range_.family);
  settle_backward(range_.upper.empty() ? map.end() : map.lower_bound(range_.upper));
}

void Iterator::next() {
  OSTRAKA_ASSERT(value_ != nullptr, "moved an invalid iterator");
  const std::scoped_lock lock(state_->mutex);
  settle_forward(std::next(at_));
}

void Iterator::prev() {
  OSTRAKA_ASSERT(value_ != nullptr, "moved an invalid iterator");
  const std::scoped_lock lock(state_->mutex);
  settle_backward(at_);
}

base::ByteView Iterator::key() const {
  OSTRAKA_ASSERT(valid(), "read an invalid iterator");
  return at_->first;
}

base::ByteView Iterator::value() const {
  OSTRAKA_ASSERT(valid(), "read an invalid iterator");
  return *value_;
}

}  // namespace ostraka::engine_memory
