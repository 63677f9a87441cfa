#include "storage/kv/types/collection/live_members.h"

#include <string>
#include <vector>

namespace ostraka::kv {

void LiveMembers::load_expiries(base::Result<Found>& found) {
  const auto summary = decode_summary(stored_.attributes());
  if (!summary.has_value()) {
    found = std::unexpected(summary.error());
    return;
  }
  expiries_.emplace(stored_, *summary);
  // Does not use expired(), which would make a read wait for the log because of fields that it does
  // not access.
  has_expired_fields_ = summary->first_ms <= state_.log_time_of_read().as_milliseconds();
}

base::Result<bool> LiveMembers::is_over(base::ByteView name) {
  OSTRAKA_ASSIGN(const std::int64_t deadline, expiries_->find(name));
  return state_.expired(deadline);
}

base::Result<std::uint64_t> LiveMembers::count_live() const {
  const std::int64_t now = state_.meta.applied.log_time.as_milliseconds();
  if (state_.is_reading()) {  // a read must notice a counted field that has expired by its clock
    OSTRAKA_ASSIGN(const std::int64_t next, expiries_->first_after(now));
    static_cast<void>(state_.expired(next));
  }
  OSTRAKA_ASSIGN(const std::uint64_t expired, expiries_->count_until(now));
  if (expired >= stored_.size()) {
    return base::fail(base::ErrorCode::corruption, "a hash that outlives its fields");
  }
  return stored_.size() - expired;
}

base::Status LiveMembers::update_expiry(base::ByteView name, ExpiryUpdate deadline) {
  OSTRAKA_ASSIGN(const std::int64_t old, expiries_->find(name));
  if (state_.expired(old)) {
    stored_.remove_known(Part::members, name, /*is_expired=*/true);
    state_.changes.note_expired_fields();
  } else if (deadline == ExpiryUpdate::kept) {
    return {};
  } else {
    record_expiry(name, old, 0);
  }
  return expiries_->change(name, old, 0);
}

void LiveMembers::record_expiry(base::ByteView name, std::int64_t old_ms, std::int64_t new_ms) {
  if (stored_.is_recorded() && old_ms != new_ms) {
    stored_.record({.kind = codec::ChangeKind::field_expiry,
                    .name = name,
                    .old_expiry_ms = old_ms,
                    .expiry_ms = new_ms});
  }
}

base::Status LiveMembers::set_expiry(base::ByteView name, std::int64_t old_ms,
                                     std::int64_t new_ms) {
  if (!has_expiries()) {
    expiries_.emplace(stored_, FieldExpirySummary());
  }
  if (state_.expired(new_ms)) {
    stored_.remove_known(Part::members, name, /*is_expired=*/true);
    state_.changes.note_elapsed_expiry();
    return expiries_->change(name, old_ms, 0);
  }
  record_expiry(name, old_ms, new_ms);
  given_ += old_ms == 0 && new_ms != 0 ? 1 : 0;
  return expiries_->change(name, old_ms, new_ms);
}

base::Status LiveMembers::remove_expired(std::uint64_t count) {
  if (!has_expired_fields_) {
    return {};
  }
  OSTRAKA_ASSIGN(const std::vector<std::string> names,
                 expiries_->take_until(state_.meta.applied.log_time.as_milliseconds(), count));
  for (const std::string& name : names) {
    stored_.remove_known(Part::members, name, /*is_expired=*/true);
    state_.changes.note_expired_fields();
  }
  return {};
}

// A command that sets expiries removes up to twice as many expired fields. A hash therefore cannot
// grow without bound when writers outpace the leader's removals.
base::Status LiveMembers::finish_expiries() {
  OSTRAKA_TRY(remove_expired(2 * given_));
  return expiries_->finish();
}

MemberIterator::MemberIterator(const LiveMembers& members, std::uint64_t place, ExpiryMode use)
    : ElementIterator(members_from(members.stored_, place)), state_(members.state_) {
  if (use == ExpiryMode::report_expiry ? members.has_expiries() : members.has_expired_fields_) {
    beside_.emplace(members_from(members.stored_, place, Part::beside));
    take_expiry();
  }
}

void MemberIterator::take_expiry() {
  expiry_ms_ = 0;
  if (!valid() || !beside_->valid() || beside_->key() != key()) {
    return;
  }
  if (const auto deadline = FieldExpiryIndex::decode(beside_->value()); deadline.has_value()) {
    expiry_ms_ = *deadline;
  } else {
    damage_ = std::unexpected(deadline.error());
  }
  beside_->next();
}

base::Status MemberIterator::status() const {
  if (beside_.has_value()) {
    OSTRAKA_TRY(damage_);
    OSTRAKA_TRY(beside_->status());
  }
  return ElementIterator::status();
}

}  // namespace ostraka::kv
