#include "storage/kv/mvcc/mvcc_state.h"

#include "base/planted_bug.h"
#include "storage/kv/state/meta_record.h"
#include "storage/kv/state/stored_keys.h"

#include <iterator>

namespace ostraka::kv {
namespace {

// Above this, two holds are merged, which retains more than either requested.
constexpr std::size_t kHoldsMax = 16;

codec::Timestamp span_of(std::int64_t ms) {
  return std::clamp<std::int64_t>(ms, 0, codec::kRetentionMsMax) * codec::kTimestampsPerMs;
}

}  // namespace

void MvccState::advance_slow_path() {
  now_ = std::max(log_, lead_);
  if (lead_ != 0 && now_ == log_) {
    lead_ = 0;
    is_dirty_ = true;
  }
  is_dirty_ |=
      std::erase_if(holds_, [this](const RetentionHold& each) { return each.until <= log_; }) > 0;
  is_dirty_ |=
      std::erase_if(owned_, [this](const auto& each) { return each.second.until <= log_; }) > 0;
  set_since();
}

void MvccState::set_since() {
  Timestamp since = 0;
  if (retention_ms_ != 0 || !holds_.empty() || !owned_.empty()) {
    // Uses the log time, so that a far-future timestamp from a wrong clock cannot drop history.
    Timestamp wanted =
        std::min(log_ - span_of(retention_ms_), holds_.empty() ? now_ : holds_.front().from);
    for (const auto& [owner, hold] : owned_) {
      wanted = std::min(wanted, hold.from);
    }
    since = is_retained() ? std::max(since_, wanted) : std::max<Timestamp>(now_, 1);
  }
  is_dirty_ |= since != since_;
  since_ = since;
}

void MvccState::reach(Timestamp timestamp) {
  if (bounded(timestamp) > now_) {
    now_ = bounded(timestamp);
    lead_ = now_;
    is_dirty_ = true;
  }
}

bool MvccState::is_within_skew(Timestamp timestamp) const {
  return timestamp <= now_ + codec::kTimestampSkewMax ||
         planted(base::PlantedBug::kv_merges_any_moment);
}

std::int64_t MvccState::held_ms(base::WallTime log_time) const {
  const Timestamp left = holds_.empty() ? 0 : holds_.back().until - timestamp_of(log_time);
  return std::max<Timestamp>(left, 0) / codec::kTimestampsPerMs;
}

std::map<std::uint64_t, std::int64_t> MvccState::leases() const {
  std::map<std::uint64_t, std::int64_t> remaining;
  for (const auto& [owner, hold] : owned_) {
    remaining[owner] = (hold.until - log_) / codec::kTimestampsPerMs;
  }
  return remaining;
}

void MvccState::set_retention(std::int64_t ms) {
  retention_ms_ = span_of(ms) / codec::kTimestampsPerMs;
  is_dirty_ = true;
  set_since();
}

void MvccState::hold(Timestamp from, std::int64_t ms, std::uint64_t owner) {
  is_dirty_ |= owned_.erase(owner) > 0;
  if (ms > 0) {
    add_hold(owner, {.from = from <= 0 ? now_ : std::min(from, now_), .until = log_ + span_of(ms)});
  }
  set_since();
}

// A hold above the limit loses its owner and cannot be released early.
void MvccState::add_hold(std::uint64_t owner, const RetentionHold& added) {
  if (owner == 0 || owned_.size() >= kHoldsMax) {
    add_hold(added);
    return;
  }
  RetentionHold& hold = owned_.try_emplace(owner, added).first->second;
  hold = {.from = std::min(hold.from, added.from), .until = std::max(hold.until, added.until)};
  is_dirty_ = true;
}

void MvccState::add_hold(const RetentionHold& added) {
  const auto covers = [](const RetentionHold& a, const RetentionHold& b) {
    return a.from <= b.from && a.until >= b.until;
  };
  if (std::ranges::any_of(holds_, [&](const RetentionHold& each) { return covers(each, added); })) {
    return;
  }
  std::erase_if(holds_, [&](const RetentionHold& each) { return covers(added, each); });
  holds_.insert(std::ranges::upper_bound(holds_, added.from, {}, &RetentionHold::from), added);
  if (holds_.size() > kHoldsMax) {
    // Merge the closest pair. Otherwise a reader that arrives every second could extend one hold
    // forever.
    auto closest = holds_.begin();
    for (auto each = holds_.begin(); std::next(each) != holds_.end(); ++each) {
      if (each[1].until - each[0].from < closest[1].until - closest[0].from) {
        closest = each;
      }
    }
    closest[0].until = closest[1].until;
    holds_.erase(std::next(closest));
  }
  is_dirty_ = true;
}

void MvccState::reset_history() {
  if (is_retained()) {
    since_ = std::max<Timestamp>(now_, 1);
    is_dirty_ = true;
  }
}

void MvccState::reset_history_to(Timestamp timestamp) {
  if (is_retained()) {
    since_ = std::clamp<Timestamp>(timestamp, 1, std::max<Timestamp>(now_, 1));
    is_dirty_ = true;
  }
}

void MvccState::absorb(const MvccState& other, base::WallTime log_time) {
  advance(log_time);
  reach(other.lead_);
  const bool is_whole = is_retained() && other.is_retained();
  since_ = is_whole ? std::max(since_, other.since_) : 0;
  retention_ms_ = std::max(retention_ms_, other.retention_ms_);
  for (const RetentionHold& hold : other.holds_) {
    add_hold(hold);
  }
  for (const auto& [owner, hold] : other.owned_) {
    add_hold(owner, hold);
  }
  is_dirty_ = true;
  set_since();
}

base::Status MvccState::load(port::Engine& engine, model::ShardId shard, base::WallTime log_time) {
  *this = {};
  std::string value;
  OSTRAKA_ASSIGN(const bool present,
                 engine.get(port::Family::meta, meta_key(shard, MetaKind::mvcc), value));
  base::Reader in(value);
  if (present && in.u8() != kMetaFormatVersion && in.ok()) {
    return base::fail(base::ErrorCode::format_unknown, "MVCC state record");
  }
  if (present) {
    lead_ = bounded(in.i64());
    since_ = bounded(in.i64());
    retention_ms_ = span_of(in.i64()) / codec::kTimestampsPerMs;
    while (in.ok() && in.remaining() > 0) {
      const Timestamp from = bounded(in.i64());
      const RetentionHold hold{.from = from, .until = std::max<Timestamp>(in.i64(), 0)};
      if (const std::uint64_t owner = in.u64(); owner == 0) {
        holds_.push_back(hold);
      } else {
        owned_[owner] = hold;
      }
    }
    if (!in.finished()) {
      return base::fail(base::ErrorCode::corruption, "MVCC state record");
    }
  }
  log_ = timestamp_of(log_time);
  now_ = std::max(log_, lead_);
  return {};
}

std::string MvccState::encode() const {
  std::string out;
  if (lead_ == 0 && !is_retained()) {
    return out;
  }
  base::Writer writer(out);
  writer.u8(kMetaFormatVersion);
  writer.i64(lead_);
  writer.i64(since_);
  writer.i64(retention_ms_);
  const auto write = [&writer](const RetentionHold& hold, std::uint64_t owner) {
    writer.i64(hold.from);
    writer.i64(hold.until);
    writer.u64(owner);
  };
  for (const RetentionHold& hold : holds_) {
    write(hold, 0);
  }
  for (const auto& [owner, hold] : owned_) {
    write(hold, owner);
  }
  return out;
}

void MvccState::emit(port::WriteBatch& batch, model::ShardId shard) {
  if (!std::exchange(is_dirty_, false)) {
    return;
  }
  const std::string record = encode();
  const std::string key = meta_key(shard, MetaKind::mvcc);
  record.empty() ? batch.remove(port::Family::meta, key)
                 : batch.put(port::Family::meta, key, record);
}

MvccState MvccState::without_retention() const {
  MvccState clock;
  clock.lead_ = lead_;
  return clock;
}

void MvccState::copy_to(port::WriteBatch& batch, model::ShardId shard) const {
  MvccState heir = *this;
  if (planted(base::PlantedBug::kv_moment_lost_in_split)) {
    heir.lead_ = 0;
  }
  if (const std::string record = heir.encode(); !record.empty()) {
    batch.put(port::Family::meta, meta_key(shard, MetaKind::mvcc), record);
  }
}

}  // namespace ostraka::kv
