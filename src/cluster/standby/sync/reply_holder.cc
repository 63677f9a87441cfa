#include "cluster/standby/sync/reply_holder.h"

#include <algorithm>
#include <utility>

namespace ostraka::standby {

ReplyHolder::ReplyHolder(const LocalCluster& cluster, OnRecord on_record, HoldLimits limits)
    : cluster_(cluster),
      on_record_(std::move(on_record)),
      limits_(limits),
      timer_(cluster.executor.make_timer([this] {
        armed_at_ = base::Instant::never();
        proceed();
      })) {}

base::Instant ReplyHolder::unconfirmed_since() const {
  return batches_.empty() ? base::Instant::never() : batches_.front().since;
}

bool ReplyHolder::is_stalled() const {
  return !batches_.empty() && cluster_.executor.now() - unconfirmed_since() >= limits_.stall_after;
}

base::Status ReplyHolder::admit() const {
  if (is_stalled()) {
    return base::fail(base::ErrorCode::no_quorum,
                      "synchronous mode is on, and the standby does not confirm writes");
  }
  if (held_.size() >= limits_.replies_max || held_bytes_ >= limits_.bytes_max) {
    return base::fail(base::ErrorCode::busy, "too many writes wait for the standby");
  }
  return {};
}

ReplyHolder::Ticket ReplyHolder::hold(const Footprint& footprint, HeldReply reply,
                                      OnRelease on_release) {
  const base::Instant now = cluster_.executor.now();
  reply.deadline = std::min(reply.deadline, now + limits_.time_max);
  held_.emplace(++last_ticket_, Held{.reply = reply,
                                     .last_part = footprint.last_part(),
                                     .on_release = std::move(on_release)});
  held_bytes_ += reply.bytes;
  next_deadline_ = std::min(next_deadline_, reply.deadline);
  if (unbatched_.empty()) {
    unbatched_since_ = now;
  }
  unbatched_.add(footprint);
  arm(now);
  return last_ticket_;
}

void ReplyHolder::cancel(Ticket ticket) {
  if (const auto found = held_.find(ticket); found != held_.end()) {
    held_bytes_ -= found->second.reply.bytes;
    held_.erase(found);
  }
}

void ReplyHolder::arm(base::Instant at) {
  if (at < armed_at_) {
    armed_at_ = at;
    timer_->arm(at);
  }
}

void ReplyHolder::proceed() {
  const base::Instant now = cluster_.executor.now();
  expire(now);
  arm(next_deadline_);
  if (query_ == nullptr && !unbatched_.empty() && record_.awaits_standby()) {
    begin_batch();
  }
  if (held_.empty() && batches_.empty()) {
    unbatched_ = {};
    return;
  }
  if (!reading_.empty()) {
    return;
  }
  if (now < read_at_) {
    arm(read_at_);
    return;
  }
  reading_.spawn(read_mode_record(&cluster_),
                 [this, last = last_ticket_](const base::Result<ModeRecord>& record) {
                   if (record.has_value()) {
                     on_record(last, *record);
                   }
                   const base::Instant read = cluster_.executor.now();
                   read_at_ = read + poll_pause_after(read - std::min(read, unconfirmed_since()));
                   proceed();
                 });
}

void ReplyHolder::begin_batch() {
  batches_.push_back({.last = last_ticket_, .since = unbatched_since_});
  query_ = std::make_unique<TimestampQuery>(cluster_, std::exchange(unbatched_, {}),
                                            [this](codec::Timestamp timestamp) {
                                              query_.reset();
                                              batches_.back().timestamp = timestamp;
                                              release_confirmed();
                                              proceed();
                                            });
}

void ReplyHolder::on_record(Ticket last_before, const ModeRecord& record) {
  record_ = record;
  on_record_(record);

  release(last_before, [](const Held& held) { return held.last_part.is_none(); }, {});
  const std::uint64_t pair_id = record.pairing.pair.id;
  release(
      last_before,
      [&record, pair_id](const Held& held) {
        return record.role == model::ClusterRole::fenced ||
               (pair_id != 0 && held.reply.pair_id != 0 && held.reply.pair_id != pair_id);
      },
      base::fail(base::ErrorCode::unknown_outcome,
                 "the standby was promoted before it confirmed the write"));
  if (record.awaits_standby()) {
    release_confirmed();
    return;
  }
  // A standby is either a former primary whose switchover has lost nothing, or has refused writes.
  release(last_before, [](const Held&) { return true; }, {});
  forget_batches();
}

void ReplyHolder::release_confirmed() {
  const Confirmation confirmation = record_.confirmation;
  const std::size_t unfinished = query_ == nullptr ? 0 : 1;
  while (batches_.size() > unfinished && batches_.front().timestamp <= confirmation.applied) {
    last_confirmed_ = batches_.front().last;
    batches_.pop_front();
  }
  release(last_confirmed_,
          [&confirmation](const Held& held) {
            return !held.last_part.is_none() && held.last_part < confirmation.consistent_below;
          },
          {});
}

// The mode may start again before the remaining replies are released.
void ReplyHolder::forget_batches() {
  query_.reset();
  batches_.clear();
  unbatched_ = {};
  if (!held_.empty()) {
    unbatched_.add_everything(cluster_.map().directory());
    unbatched_since_ = cluster_.executor.now();
  }
}

void ReplyHolder::expire(base::Instant now) {
  if (now < next_deadline_) {
    return;
  }
  release(
      last_ticket_, [now](const Held& held) { return held.reply.deadline <= now; },
      base::fail(base::ErrorCode::unknown_outcome, "the standby has not confirmed it in time"));
  next_deadline_ = base::Instant::never();
  for (const auto& [ticket, held] : held_) {
    next_deadline_ = std::min(next_deadline_, held.reply.deadline);
  }
  // Otherwise each reply with a deadline of its own would cost a pass over all replies.
  next_deadline_ = std::max(next_deadline_, now + base::Duration::milliseconds(10));
}

// A callback may cancel or add replies, so no iterator is kept across it.
void ReplyHolder::release(Ticket last, const std::function<bool(const Held&)>& is_due,
                          const base::Status& status) {
  for (auto next = held_.begin(); next != held_.end() && next->first <= last;) {
    if (!is_due(next->second)) {
      ++next;
      continue;
    }
    auto released = held_.extract(next);
    held_bytes_ -= released.mapped().reply.bytes;
    unconfirmed_ += status.has_value() ? 0 : 1;
    released.mapped().on_release(status);
    next = held_.upper_bound(released.key());
  }
}

}  // namespace ostraka::standby
