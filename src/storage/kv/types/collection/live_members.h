// The view of a collection's members that operations use. Expired hash fields are hidden until an
// entry removes them, like expired keys (state/live_keys.h).
//
// Every operation on hash fields uses this class. Without field expiries, and for other types, each
// call adds one comparison to Collection's. Errors and threads: as Collection.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "storage/kv/state/live_keys.h"
#include "storage/kv/types/collection/collection.h"
#include "storage/kv/types/collection/member_order.h"
#include "storage/kv/types/hash/field_expiry_index.h"

#include <cstdint>
#include <optional>

namespace ostraka::kv {

class LiveMembers {
 public:
  using Found = Collection::Found;
  using Value = std::optional<base::ByteView>;
  // What happens to the expiry of a field that is written.
  enum class ExpiryUpdate : bool { dropped, kept };

  LiveMembers(LiveKeys& keys, codec::DataType type) : state_(keys.state()), stored_(keys, type) {}

  [[nodiscard]] base::Result<Found> open(model::KeyspaceId keyspace, base::ByteView key) {
    base::Result<Found> found = stored_.open(keyspace, key);
    load_expiries_if_any(found);
    return found;
  }
  [[nodiscard]] base::Result<Found> edit(model::KeyspaceId keyspace, base::ByteView key) {
    base::Result<Found> found = stored_.edit(keyspace, key);
    load_expiries_if_any(found);
    if (state_.meta.extent.has_redis_order() && stored_.type() == codec::DataType::hash) {
      order_.emplace(/*is_new_hash=*/found == Found::absent);
    }
    return found;
  }
  [[nodiscard]] base::Status commit(model::LogIndex index) {
    // The order list may make the hash row-encoded, which finish_expiries() must see.
    if (order_.has_value()) [[unlikely]] {
      OSTRAKA_TRY(order_->store(stored_));
    }
    if (has_expiries() && stored_.is_changed()) {
      OSTRAKA_TRY(finish_expiries());
    }
    stored_.commit(index);
    return {};
  }

  // Includes expired fields.
  [[nodiscard]] const Collection& stored() const { return stored_; }
  [[nodiscard]] bool has_expiries() const { return expiries_.has_value(); }
  // Not valid after a change.
  [[nodiscard]] base::Result<std::uint64_t> size() const {
    return has_expired_fields_ ? count_live() : stored_.size();
  }
  [[nodiscard]] base::Result<bool> has_expired(base::ByteView name) {
    return has_expired_fields_ ? is_over(name) : false;
  }
  // 0 if the field has no expiry.
  [[nodiscard]] base::Result<std::int64_t> expiry_of(base::ByteView name) {
    return has_expiries() ? expiries_->find(name) : 0;
  }

  // These behave as in Collection.
  [[nodiscard]] base::Result<Value> find(base::ByteView name) {
    OSTRAKA_ASSIGN(const bool expired, has_expired(name));
    return expired ? Value() : stored_.find(Part::members, name);
  }
  [[nodiscard]] base::Result<bool> put(base::ByteView name, base::ByteView value,
                                       ExpiryUpdate deadline) {
    OSTRAKA_TRY(prepare(name, deadline));
    return note_if_new(name, stored_.put(Part::members, name, value));
  }
  [[nodiscard]] base::Result<bool> add(base::ByteView name, base::ByteView value) {
    OSTRAKA_TRY(prepare(name, ExpiryUpdate::kept));
    return note_if_new(name, stored_.add(Part::members, name, value));
  }
  [[nodiscard]] base::Result<bool> remove(base::ByteView name) {
    OSTRAKA_ASSIGN(const bool expired, has_expired(name));
    if (expired) {
      return false;
    }
    OSTRAKA_TRY(prepare(name, ExpiryUpdate::dropped));
    return stored_.remove(Part::members, name);
  }

  // Requires a field that find() returns and whose expiry_of() is `old_ms`. 0 means no expiry; a
  // time in the past removes the field.
  [[nodiscard]] base::Status set_expiry(base::ByteView name, std::int64_t old_ms,
                                        std::int64_t new_ms);
  // Removes up to `count` expired fields, earliest first.
  [[nodiscard]] base::Status remove_expired(std::uint64_t count);
  // Call before giving a field an expiry that may have passed in this shard. remove_expired() could
  // otherwise skip the field forever.
  void restart_removal() {
    if (expiries_.has_value()) {
      expiries_->restart_removal();
    }
  }

 private:
  friend class MemberIterator;
  friend class OrderedMemberIterator;

  [[nodiscard]] base::Result<bool> note_if_new(base::ByteView name, base::Result<bool> is_new) {
    if (order_.has_value() && is_new.value_or(false)) [[unlikely]] {
      order_->note_inserted(name);
    }
    return is_new;
  }
  void load_expiries_if_any(base::Result<Found>& found) {
    if (stored_.had_attributes() && stored_.type() == codec::DataType::hash) {
      load_expiries(found);
    }
  }
  // Stores any error in `found`.
  void load_expiries(base::Result<Found>& found);
  // Call before writing a field. Removes the field first if it has expired.
  [[nodiscard]] base::Status prepare(base::ByteView name, ExpiryUpdate deadline) {
    const bool matters = deadline == ExpiryUpdate::kept ? has_expired_fields_ : has_expiries();
    return matters ? update_expiry(name, deadline) : base::Status();
  }
  [[nodiscard]] base::Status update_expiry(base::ByteView name, ExpiryUpdate deadline);
  [[nodiscard]] base::Result<bool> is_over(base::ByteView name);
  [[nodiscard]] base::Result<std::uint64_t> count_live() const;
  [[nodiscard]] base::Status finish_expiries();
  void record_expiry(base::ByteView name, std::int64_t old_ms, std::int64_t new_ms);

  ShardState& state_;
  Collection stored_;
  std::optional<FieldExpiryIndex> expiries_;
  std::optional<InsertionOrder> order_;
  bool has_expired_fields_ = false;  // possibly only by a read's clock
  std::uint64_t given_ = 0;          // fields that got their first expiry
};

// Iterates over the members from a hash on. Expired members are included, so that callers can count
// them against their work limit. Expiries are iterated in parallel, which is much cheaper than a
// lookup per member.
class MemberIterator : private ElementIterator {
 public:
  enum class ExpiryMode : bool { hide_expired, report_expiry };

  explicit MemberIterator(const LiveMembers& members, std::uint64_t place = 0,
                          ExpiryMode use = ExpiryMode::hide_expired);

  using ElementIterator::key;
  using ElementIterator::place;
  using ElementIterator::valid;
  using ElementIterator::value;
  void next() {
    ElementIterator::next();
    if (beside_.has_value()) {
      take_expiry();
    }
  }
  [[nodiscard]] bool has_expired() const { return state_.expired(expiry_ms_); }
  // With ExpiryMode::report_expiry; 0 if the member has no expiry.
  [[nodiscard]] std::int64_t expiry_ms() const { return expiry_ms_; }
  [[nodiscard]] base::Status status() const;

 private:
  void take_expiry();

  const ShardState& state_;
  std::optional<ElementIterator> beside_;  // positioned on a later member's expiry
  std::int64_t expiry_ms_ = 0;
  base::Status damage_;
};

}  // namespace ostraka::kv
