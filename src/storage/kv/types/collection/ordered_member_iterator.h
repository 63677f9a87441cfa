// Iterates over the members of a collection in the order that clients see: Redis' order where it
// applies (member_order.h), and storage order otherwise. The interface is that of MemberIterator.
//
// Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "storage/kv/types/collection/live_members.h"
#include "storage/kv/types/collection/member_order.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace ostraka::kv {

class OrderedMemberIterator {
 public:
  using ExpiryMode = MemberIterator::ExpiryMode;

  // For replies. From a `place` other than 0, a scan continues in storage order.
  OrderedMemberIterator(LiveMembers& members, std::uint64_t place, ExpiryMode mode)
      : state_(members.state_) {
    if (place == 0 && state_.meta.extent.has_redis_order()) [[unlikely]] {
      read_in_order(members);
    }
    if (!ordered_.has_value()) {
      stored_.emplace(members, place, mode);
    }
  }
  // For copies of a value, which keep the order of a hash. A backup has no shard to tell the
  // keyspace's setting, so only the order list counts.
  explicit OrderedMemberIterator(LiveMembers& members);

  [[nodiscard]] bool valid() const { return stored_ ? stored_->valid() : at_ < ordered_->size(); }
  void next() { stored_ ? stored_->next() : static_cast<void>(++at_); }
  [[nodiscard]] base::ByteView key() const {
    return stored_ ? stored_->key() : base::ByteView((*ordered_)[at_].name);
  }
  [[nodiscard]] base::ByteView value() const {
    return stored_ ? stored_->value() : base::ByteView((*ordered_)[at_].value);
  }
  // 0 in Redis' order, so a scan returns the collection in one page, as Redis does.
  [[nodiscard]] std::uint64_t place() const { return stored_ ? stored_->place() : 0; }
  [[nodiscard]] std::int64_t expiry_ms() const {
    return stored_ ? stored_->expiry_ms() : expiries_[at_];
  }
  [[nodiscard]] bool has_expired() const { return state_.expired(expiry_ms()); }
  [[nodiscard]] base::Status status() const { return stored_ ? stored_->status() : status_; }

 private:
  // Sets `ordered_` if Redis' order applies. After an error it is empty, and `status_` is set.
  void read_in_order(LiveMembers& members);
  [[nodiscard]] base::Status load(LiveMembers& members);

  const ShardState& state_;
  std::optional<MemberIterator> stored_;  // exactly one of these two is set
  OrderedMembers ordered_;
  std::vector<std::int64_t> expiries_;  // of `ordered_`
  std::size_t at_ = 0;
  base::Status status_;
};

}  // namespace ostraka::kv
