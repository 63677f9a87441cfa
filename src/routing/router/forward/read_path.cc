#include "routing/router/forward/read_path.h"

#include "base/assert.h"
#include "routing/router/forward/frames.h"

#include <algorithm>
#include <utility>

namespace ostraka::router {

namespace {

constexpr std::size_t kReadHeaderBytes = 20;  // upper bound for a read's identifier and length
constexpr std::size_t kPositionBytes = 28;    // and for the further fields of a session read
// A tail that has refused a read is skipped for this long, while the chain is repaired.
constexpr base::Duration kTailPause = base::Duration::milliseconds(500);

// A retry, on this node or another, may succeed.
bool may_ask_again(base::ErrorCode code) {
  return code == base::ErrorCode::not_leader || code == base::ErrorCode::no_leader ||
         code == base::ErrorCode::no_quorum || code == base::ErrorCode::too_stale ||
         code == base::ErrorCode::shutting_down || code == base::ErrorCode::cancelled ||
         code == base::ErrorCode::deadline_exceeded;
}

bool must_ask_leader(const ReadSlot& slot) {
  return slot.redirected || slot.call->consistency.kind == ConsistencyKind::linearizable;
}

replica::ReadKind kind_of(ConsistencyKind kind) {
  switch (kind) {
    case ConsistencyKind::linearizable:
      return replica::ReadKind::linearizable;
    case ConsistencyKind::bounded_staleness:
      return replica::ReadKind::bounded_staleness;
    case ConsistencyKind::stale:
      return replica::ReadKind::stale;
  }
  OSTRAKA_UNREACHABLE("consistency kind");
}

}  // namespace

void ReadSlot::complete(const base::Result<base::ByteView>& results) {
  owner->on_answer(*this, results);
}

void ReadPath::submit(ClientSession& session, Call& call) {
  ReadSlot& slot = take();
  slot.session = &session;
  slot.call = &call;
  slot.command = call.command;
  slot.max_staleness = call.consistency.max_staleness;
  link(slot);
  earliest_deadline_ = std::min(earliest_deadline_, call.deadline);
  start(slot);
  if (slot.call == &call) {
    context_.request_flush();  // arms the timer
  }
}

void ReadPath::start(ReadSlot& slot) {
  const ConsistencyKind kind = slot.call->consistency.kind;
  if (kind != ConsistencyKind::linearizable) {
    slot.served_at = {};
    slot.fresh_for.reset();
    slot.checks_intents = false;
    if (slot.call->consistency.mark != nullptr && ask_for_session(slot)) {
      return;
    }
  }
  const bool may_spread = kind == ConsistencyKind::bounded_staleness ||
                          (kind == ConsistencyKind::stale && are_replicas_near_);
  if (may_spread && spread_ != nullptr && !slot.redirected && ask_any(slot)) {
    return;
  }
  if (kind != ConsistencyKind::linearizable && !slot.redirected) {
    ask_replica(slot, kind_of(kind));
  } else if (context_.shard.leads() && queue_.empty() && tail_.is_none()) {
    ask_replica(slot, replica::ReadKind::linearizable);
  } else {
    queue(slot);
  }
}

void ReadPath::ask_replica(ReadSlot& slot, replica::ReadKind kind) {
  slot.where = ReadSlot::Where::replica;
  slot.kind = kind;
  context_.shard.read(slot);
}

void ReadPath::set_routing(FollowerReads reads) {
  const std::optional<base::ChoicePolicy>& policy = reads.policy;
  const bool is_same = spread_ != nullptr && policy.has_value() && spread_->policy() == *policy &&
                       are_replicas_near_ == reads.are_near;
  are_replicas_near_ = reads.are_near;
  replica_timeout_ = reads.timeout;
  if (!is_same && (spread_ != nullptr || policy.has_value())) {
    if (spread_ != nullptr) {
      give_back([](const ReadSlot&) { return true; });
    }
    spread_ = policy.has_value() ? std::make_unique<ReadRouting>(*policy, context_.options.seed)
                                 : nullptr;
  }
  if (spread_ != nullptr) {
    spread_->set_replicas(std::move(reads.replicas));
  }
}

void ReadPath::set_tail(model::NodeId tail) {
  if (std::exchange(tail_, tail) != tail && !active_.empty()) {
    context_.request_flush();
  }
}

Target ReadPath::target_at(base::Instant now) const {
  if (tail_.is_none() || now < tail_again_at_) {
    return context_.target();
  }
  return {.node = tail_, .here = tail_ == context_.options.self};
}

void ReadPath::avoid_tail() {
  if (!tail_.is_none() && target_.node == tail_) {
    tail_again_at_ = context_.executor.now() + kTailPause;
  }
}

bool ReadPath::ask_any(ReadSlot& slot) {
  const base::Instant now = context_.executor.now();
  const model::NodeId node = spread_->choose(slot.call->consistency.source, now);
  if (node.is_none()) {
    return false;
  }
  slot.asked = node;
  slot.requested_at = now;
  if (node == context_.options.self) {
    ask_replica(slot, replica::ReadKind::bounded_staleness);
  } else {
    slot.where = ReadSlot::Where::spread;
    spread_->add(node, slot);
    context_.request_flush();
  }
  return true;
}

void ReadPath::end_attempt(ReadSlot& slot, bool answered) {
  if (slot.asked.is_none()) {
    return;
  }
  const base::Instant now = context_.executor.now();
  const model::NodeId node = std::exchange(slot.asked, {});
  if (spread_ != nullptr) {
    spread_->done(node, now - slot.requested_at);
    if (!answered) {
      spread_->avoid(node, now);
    }
  }
}

void ReadPath::send_routed(base::Instant now) {
  for (auto& [node, slots] : spread_->waiting()) {
    if (!slots.empty()) {
      std::vector<ReadSlot*> sending = std::exchange(slots, {});
      send_to(node, sending, now);
    }
  }
}

void ReadPath::send_to(model::NodeId node, std::vector<ReadSlot*>& slots, base::Instant now) {
  const std::size_t room =
      std::min(context_.transport.frame_bytes_max(node), context_.options.frame_bytes_max);
  for (std::size_t next = 0; next < slots.size();) {
    const std::size_t first = next;
    frame_.clear();
    are_replicas_near_ ? begin_session_reads(frame_) : begin_bounded_reads(frame_);
    while (
        next < slots.size() &&
        (next == first ||
         frame_.size() + kReadHeaderBytes + kPositionBytes + slots[next]->command.size() <= room)) {
      ReadSlot& slot = *slots[next++];
      slot.number = sent_.push(&slot);
      slot.where = ReadSlot::Where::sent;
      if (are_replicas_near_) {
        add_session_read(frame_, as_session_read(slot));
      } else {
        add_bounded_read(frame_, slot.number, slot.max_staleness, slot.command.view());
      }
    }
    const bool sent =
        context_.transport.send_frame(node, peer::Channel::bulk, peer::FrameType::forward_request,
                                      context_.options.shard, frame_);
    end_frame(frame_);
    if (sent) {
      context_.counters.forwarded += next - first;
      spread_check_at_ = std::min(spread_check_at_, now + replica_timeout_);
      continue;
    }
    for (std::size_t i = first; i < next; ++i) {
      sent_.at(slots[i]->number) = nullptr;
      end_attempt(*slots[i], /*answered=*/false);
      slots[i]->redirected = true;
      queue(*slots[i]);
    }
  }
}

void ReadPath::give_back(const std::function<bool(const ReadSlot&)>& is_over) {
  // Redirected reads keep their position in their session.
  for (ReadSlot* slot : std::vector<ReadSlot*>(active_)) {
    const bool is_away =
        slot->where == ReadSlot::Where::spread || slot->where == ReadSlot::Where::sent;
    if (slot->asked.is_none() || !is_away || !is_over(*slot)) {
      continue;
    }
    withdraw(*slot);
    end_attempt(*slot, /*answered=*/false);
    slot->redirected = true;
    queue(*slot);
  }
}

void ReadPath::on_lost(model::NodeId node) {
  if (node == tail_) {
    avoid_tail();
    context_.request_flush();
  }
  if (spread_ != nullptr) {
    give_back([node](const ReadSlot& slot) { return slot.asked == node; });
  }
}

void ReadPath::queue(ReadSlot& slot) {
  slot.where = ReadSlot::Where::queued;
  queue_.push_back(&slot);
  context_.request_flush();
}

// Handles an answer from the local replica or from a remote node.
void ReadPath::on_answer(ReadSlot& slot, const base::Result<base::ByteView>& results) {
  OSTRAKA_ASSERT(slot.call != nullptr, "a reply for a finished read");
  const bool is_spread = !slot.asked.is_none();
  if (is_spread) [[unlikely]] {
    end_attempt(slot, results.has_value());
  }
  if (!results.has_value()) {
    if (!may_ask_again(results.error().code)) {
      end(slot, results);
      return;
    }
    // A refusal by a follower, or by a node without a replica, says nothing about the leader.
    const bool was_asked_as_leader = !is_spread && (slot.where != ReadSlot::Where::replica ||
                                                    slot.kind == replica::ReadKind::linearizable);
    if (was_asked_as_leader) {
      avoid_tail();
    }
    slot.redirected = true;
    queue(slot);
    if (was_asked_as_leader && results.error().code != base::ErrorCode::too_stale) {
      retry_at_ = context_.executor.now() + context_.options.retry_interval;
    }
    return;
  }
  // Balanced reads are exempt: their replicas lag by different amounts anyway, and such a read only
  // requires its staleness bound.
  if (slot.session->first_read != &slot && (!is_spread || are_replicas_near_)) {
    slot.is_repeated = slot.where == ReadSlot::Where::replica;
    slot.where = ReadSlot::Where::parked;
    slot.has_overtaken = true;
    return;
  }
  if (slot.call->consistency.mark != nullptr && !takes_for_session(slot)) [[unlikely]] {
    slot.redirected = true;
    queue(slot);
    return;
  }
  end(slot, results);
}

void ReadPath::end(ReadSlot& slot, const base::Result<base::ByteView>& results) {
  ClientSession& session = *slot.session;
  Call& call = *slot.call;
  const bool asked_leader = must_ask_leader(slot);
  release(slot);
  repeat_parked(session, asked_leader);
  context_.finish(session, call, results);
}

// All reads up to the next unanswered read are repeated together, so a pipeline behind a cold read
// costs one more round trip. They stay on the local replica if the earlier reads did, because a
// stale read must not depend on a leader.
void ReadPath::repeat_parked(ClientSession& session, bool needs_leader) {
  for (ReadSlot* slot = session.first_read;
       slot != nullptr && slot->where == ReadSlot::Where::parked; slot = slot->later) {
    needs_leader = needs_leader || must_ask_leader(*slot);
    if (needs_leader) {
      slot->redirected = true;
      queue(*slot);
    } else {
      slot->where = ReadSlot::Where::repeated;
      repeated_.push_back(slot);
      context_.request_flush();
    }
  }
}

void ReadPath::flush(base::Instant now) {
  const Target target = target_at(now);
  if (target != target_) {
    target_ = target;
    restart();
  }
  while (!repeated_.empty()) [[unlikely]] {
    ReadSlot* const slot = repeated_.front();
    repeated_.pop_front();
    if (slot != nullptr) {
      start(*slot);
    }
  }
  if (spread_ != nullptr) {
    send_routed(now);
  }
  if (target_.node.is_none() || now < retry_at_ || queue_.empty()) {
    if (target_.node.is_none() && !queue_.empty()) {
      context_.shard.seek_leader();
    }
    return;
  }
  if (target_.here) {
    // Refused reads return to the queue, and must not be retried in this turn.
    for (std::size_t left = queue_.size(); left > 0 && !queue_.empty(); --left) {
      ReadSlot* slot = queue_.front();
      queue_.pop_front();
      if (slot != nullptr) {
        ask_replica(*slot, replica::ReadKind::linearizable);
      }
    }
    return;
  }
  send_queued(now, target_.node);
}

void ReadPath::send_queued(base::Instant now, model::NodeId leader) {
  while (!queue_.empty()) {
    if (!send_batch(leader)) {
      avoid_tail();
      context_.shard.seek_leader();
      retry_at_ = now + context_.options.retry_interval;
      return;
    }
  }
}

bool ReadPath::send_batch(model::NodeId leader) {
  frame_.clear();
  batch_.clear();
  begin_reads(frame_, context_.shard.term());
  const std::size_t room = context_.transport.frame_bytes_max(leader);
  while (!queue_.empty() && frame_.size() < context_.options.frame_bytes_max) {
    ReadSlot* slot = queue_.front();
    const bool fits =
        slot == nullptr || frame_.size() + kReadHeaderBytes + slot->command.size() <= room;
    if (!fits && !batch_.empty()) {
      break;  // it is sent alone in the next frame
    }
    queue_.pop_front();
    if (slot == nullptr) {
      continue;
    }
    if (!fits) {
      end(*slot, base::fail(base::ErrorCode::too_large, "for the program of the leader"));
      return true;
    }
    slot->number = sent_.push(slot);
    slot->where = ReadSlot::Where::sent;
    // Otherwise reads that are cold again would overtake each other in every round trip.
    const bool follows = slot->has_overtaken && !batch_.empty() && batch_.back() == slot->earlier;
    add_read(frame_, slot->number | (follows ? kReadFollowsPrevious : 0), slot->command.view());
    batch_.push_back(slot);
  }
  if (batch_.empty()) {
    return true;
  }
  const bool sent =
      context_.transport.send_frame(leader, peer::Channel::bulk, peer::FrameType::forward_request,
                                    context_.options.shard, frame_);
  end_frame(frame_);
  if (sent) {
    context_.counters.forwarded += batch_.size();
    return true;
  }
  for (auto slot = batch_.rbegin(); slot != batch_.rend(); ++slot) {
    sent_.at((*slot)->number) = nullptr;
    (*slot)->where = ReadSlot::Where::queued;
    queue_.push_front(*slot);
  }
  return false;
}

void ReadPath::on_reply(const ReplyRecord& reply, const base::Result<base::ByteView>& results) {
  const std::uint64_t number = reply.number & ~kReadFollowsPrevious;
  if (!sent_.contains(number)) {
    return;
  }
  ReadSlot* slot = std::exchange(sent_.at(number), nullptr);
  while (!sent_.empty() && sent_.at(sent_.base()) == nullptr) {
    sent_.pop_front();
  }
  if (slot == nullptr) {
    return;
  }
  if (reply.kind == ReplyKind::session_read_result) {
    slot->served_at = {.shard = context_.options.shard, .term = reply.term, .index = reply.index};
    if (reply.had_reached) {
      slot->fresh_for.reset();
    }
  }
  on_answer(*slot, results);
}

void ReadPath::restart() {
  for (std::uint64_t n = sent_.end(); n > sent_.base(); --n) {
    ReadSlot* slot = sent_.at(n - 1);
    if (slot != nullptr) {
      slot->redirected = slot->redirected || !slot->asked.is_none();  // the leader answers it now
      end_attempt(*slot, /*answered=*/true);
      slot->where = ReadSlot::Where::queued;
      queue_.push_front(slot);
    }
  }
  sent_.restart(sent_.end());
  retry_at_ = base::Instant();
  if (!queue_.empty()) {
    context_.request_flush();
  }
}

void ReadPath::tick(base::Instant now) {
  if (now >= spread_check_at_) {
    spread_check_at_ = base::Instant::never();
    give_back(
        [this, now](const ReadSlot& slot) { return now - slot.requested_at >= replica_timeout_; });
    for (const ReadSlot* slot : active_) {
      if (!slot->asked.is_none()) {
        spread_check_at_ = std::min(spread_check_at_, slot->requested_at + replica_timeout_);
      }
    }
  }
  if (now >= earliest_deadline_) {
    earliest_deadline_ = base::Instant::never();
    bool ended = false;
    for (std::size_t i = 0; i < active_.size();) {
      ReadSlot& slot = *active_[i];
      if (base::Instant due = slot.call->deadline; !context_.is_overdue(due, now)) {
        earliest_deadline_ = std::min(earliest_deadline_, due);
        ++i;
        continue;
      }
      ++context_.counters.deadlines;
      withdraw(slot);
      end(slot, base::fail(target_.node.is_none() ? base::ErrorCode::no_leader
                                                  : base::ErrorCode::deadline_exceeded,
                           "read"));
      ended = true;
    }
    if (ended) {
      // Completing calls may have moved other slots to positions already visited: scan again.
      earliest_deadline_ = now;
    }
  }
}

base::Instant ReadPath::wake_at(base::Instant now) const {
  base::Instant at = std::min(earliest_deadline_, spread_check_at_);
  if (!target_.node.is_none() && !queue_.empty() && retry_at_ > now) {
    at = std::min(at, retry_at_);
  }
  return at;
}

// Withdraws the read from wherever an answer could still come.
void ReadPath::withdraw(ReadSlot& slot) {
  switch (slot.where) {
    case ReadSlot::Where::replica:
      context_.shard.cancel_read(slot);
      break;
    case ReadSlot::Where::spread:
      spread_->remove(slot);
      break;
    case ReadSlot::Where::queued:
      std::ranges::replace(queue_, &slot, nullptr);
      break;
    case ReadSlot::Where::repeated:
      std::ranges::replace(repeated_, &slot, nullptr);
      break;
    case ReadSlot::Where::sent:
      if (sent_.contains(slot.number)) {
        sent_.at(slot.number) = nullptr;
      }
      while (!sent_.empty() && sent_.at(sent_.base()) == nullptr) {
        sent_.pop_front();
      }
      break;
    case ReadSlot::Where::parked:
    case ReadSlot::Where::free:
      break;
  }
}

void ReadPath::abandon(ClientSession& session) {
  while (session.first_read != nullptr) {
    ReadSlot& slot = *session.first_read;
    Call& call = *slot.call;
    withdraw(slot);
    release(slot);
    context_.finish(session, call, base::fail(base::ErrorCode::cancelled));
  }
}

void ReadPath::stop() {
  while (!active_.empty()) {
    ReadSlot& slot = *active_.front();
    withdraw(slot);
    end(slot, base::fail(base::ErrorCode::shutting_down));
  }
  queue_.clear();
  repeated_.clear();
}

ReadSlot& ReadPath::take() {
  if (free_.empty()) {
    pool_.emplace_back().owner = this;
    free_.push_back(&pool_.back());
  }
  ReadSlot& slot = *free_.back();
  free_.pop_back();
  slot.position = active_.size();
  active_.push_back(&slot);
  return slot;
}

void ReadPath::link(ReadSlot& slot) {
  ClientSession& session = *slot.session;
  slot.earlier = session.last_read;
  slot.later = nullptr;
  (session.last_read == nullptr ? session.first_read : session.last_read->later) = &slot;
  session.last_read = &slot;
}

void ReadPath::release(ReadSlot& slot) {
  ClientSession& session = *slot.session;
  (slot.earlier == nullptr ? session.first_read : slot.earlier->later) = slot.later;
  (slot.later == nullptr ? session.last_read : slot.later->earlier) = slot.earlier;
  active_[slot.position] = active_.back();
  active_[slot.position]->position = slot.position;
  active_.pop_back();
  slot.earlier = nullptr;
  slot.later = nullptr;
  slot.session = nullptr;
  slot.call = nullptr;
  slot.command = base::Buffer();
  slot.where = ReadSlot::Where::free;
  slot.redirected = false;
  slot.has_overtaken = false;
  slot.is_repeated = false;
  if (!slot.asked.is_none()) [[unlikely]] {
    end_attempt(slot, /*answered=*/true);  // abandoned by its client
  }
  free_.push_back(&slot);
}

}  // namespace ostraka::router
