// The members of a collection as operations see them: expired fields of a hash are out of sight, as
// expired keys are (live_keys.h), until an entry removes them.
//
// Every operation on the fields of a hash passes here. Without deadlines, and for other types, each
// call is that of Collection behind one comparison. Errors and threads: as Collection.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "kv/types/collection/collection.h"
#include "kv/types/hash/field_expiry_index.h"
#include "kv/state/live_keys.h"

#include <cstdint>
#include <optional>

namespace ostraka::kv {

class LiveMembers {
 public:
  using Found = Collection::Found;
  using Value = std::optional<base::ByteView>;
  // What becomes of the deadline of a field that is written.
  enum class Deadline : bool { dropped, kept };

  LiveMembers(LiveKeys& keys, codec::DataType type) : state_(keys.state()), stored_(keys, type) {}

  [[nodiscard]] base::Result<Found> open(model::KeyspaceId keyspace, base::ByteView key) {
    base::Result<Found> found = stored_.open(keyspace, key);
    look_for_deadlines(found);
    return found;
  }
  [[nodiscard]] base::Result<Found> edit(model::KeyspaceId keyspace, base::ByteView key) {
    base::Result<Found> found = stored_.edit(keyspace, key);
    look_for_deadlines(found);
    return found;
  }
  [[nodiscard]] base::Status commit(model::LogIndex index) {
    if (has_deadlines() && stored_.is_changed()) {
      OSTRAKA_TRY(finish_deadlines());
    }
    stored_.commit(index);
    return {};
  }

  // With the expired ones.
  [[nodiscard]] const Collection& stored() const { return stored_; }
  [[nodiscard]] bool has_deadlines() const { return deadlines_.has_value(); }
  // Not behind a change.
  [[nodiscard]] base::Result<std::uint64_t> size() const {
    return hides_some_ ? count_live() : stored_.size();
  }
  [[nodiscard]] base::Result<bool> has_expired(base::ByteView name) {
    return hides_some_ ? is_over(name) : false;
  }
  // 0: it has none.
  [[nodiscard]] base::Result<std::int64_t> deadline_of(base::ByteView name) {
    return has_deadlines() ? deadlines_->find(name) : 0;
  }

  // As those of Collection.
  [[nodiscard]] base::Result<Value> find(base::ByteView name) {
    OSTRAKA_ASSIGN(const bool expired, has_expired(name));
    return expired ? Value() : stored_.find(Part::members, name);
  }
  [[nodiscard]] base::Result<bool> put(base::ByteView name, base::ByteView value,
                                       Deadline deadline) {
    OSTRAKA_TRY(prepare(name, deadline));
    return stored_.put(Part::members, name, value);
  }
  [[nodiscard]] base::Result<bool> add(base::ByteView name, base::ByteView value) {
    OSTRAKA_TRY(prepare(name, Deadline::kept));
    return stored_.add(Part::members, name, value);
  }
  [[nodiscard]] base::Result<bool> remove(base::ByteView name) {
    OSTRAKA_ASSIGN(const bool expired, has_expired(name));
    if (expired) {
      return false;
    }
    OSTRAKA_TRY(prepare(name, Deadline::dropped));
    return stored_.remove(Part::members, name);
  }

  // Of a field that find() finds, and whose deadline_of() is `old_ms`. 0 is none; one that has
  // passed removes the field.
  [[nodiscard]] base::Status set_deadline(base::ByteView name, std::int64_t old_ms,
                                          std::int64_t new_ms);
  // Up to so many, the earliest first.
  [[nodiscard]] base::Status remove_expired(std::uint64_t count);

 private:
  friend class MemberWalk;

  void look_for_deadlines(base::Result<Found>& found) {
    if (stored_.had_attributes() && stored_.type() == codec::DataType::hash) {
      load_deadlines(found);
    }
  }
  // Puts an error into `found`.
  void load_deadlines(base::Result<Found>& found);
  // Before a field is written: one that has expired goes first.
  [[nodiscard]] base::Status prepare(base::ByteView name, Deadline deadline) {
    const bool matters = deadline == Deadline::kept ? hides_some_ : has_deadlines();
    return matters ? settle_deadline(name, deadline) : base::Status();
  }
  [[nodiscard]] base::Status settle_deadline(base::ByteView name, Deadline deadline);
  [[nodiscard]] base::Result<bool> is_over(base::ByteView name);
  [[nodiscard]] base::Result<std::uint64_t> count_live() const;
  [[nodiscard]] base::Status finish_deadlines();

  ShardState& state_;
  Collection stored_;
  std::optional<FieldDeadlines> deadlines_;
  bool hides_some_ = false;  // a deadline has passed, if only by the clock of a read
  std::uint64_t given_ = 0;  // deadlines, to fields that had none
};

// Members from a place on, expired ones too: whoever examines them counts them, so that work is
// bounded. Their deadlines are walked beside them, which costs far less than a search for each.
class MemberWalk : private ElementWalk {
 public:
  enum class Deadlines : bool { to_hide, to_tell };

  explicit MemberWalk(const LiveMembers& members, std::uint64_t place = 0,
                      Deadlines use = Deadlines::to_hide);

  using ElementWalk::key;
  using ElementWalk::place;
  using ElementWalk::valid;
  using ElementWalk::value;
  void next() {
    ElementWalk::next();
    if (beside_.has_value()) {
      take_deadline();
    }
  }
  [[nodiscard]] bool has_expired() const { return state_.expired(deadline_ms_); }
  // With Deadlines::to_tell; 0: it has none.
  [[nodiscard]] std::int64_t deadline_ms() const { return deadline_ms_; }
  [[nodiscard]] base::Status status() const;

 private:
  void take_deadline();

  const ShardState& state_;
  std::optional<ElementWalk> beside_;  // on the deadline of a later member
  std::int64_t deadline_ms_ = 0;
  base::Status damage_;
};

}  // namespace ostraka::kv
