#include "replication/replica/reads/stale_reads.h"

#include <algorithm>
#include <utility>

namespace ostraka::replica {
namespace {

// Retry interval for an unanswered request.
constexpr base::Duration kReadIndexRetry = base::Duration::milliseconds(50);
// A shorter wait for the leader is not worth requests that no read may need.
constexpr base::Duration kDistantFrom = base::Duration::milliseconds(5);
// Enough to cover more than a read's timeout. Beyond it the oldest request or reply is dropped.
constexpr std::size_t kReadIndexesMax = 64;

template <typename Item>
void append_bounded(std::vector<Item>& items, const Item& item) {
  if (items.size() == kReadIndexesMax) {
    items.erase(items.begin());
  }
  items.push_back(item);
}

}  // namespace

StaleReads::StaleReads(const Environment& environment)
    : env_(environment), timer_(environment.executor.make_timer([this] { on_timer(); })) {}

void StaleReads::read(Read& read) {
  const base::Instant now = env_.executor.now();
  read.link.received = now;
  if (is_fresh_for(read, now)) {
    refresh_ahead_of(read, now);
    env_.reads.local(read);
    return;
  }
  if (waiting_.size() >= env_.options.stale_reads_max) {
    read.complete(base::fail(base::ErrorCode::busy, "reads of the shard"));
    return;
  }
  const bool first = waiting_.empty();
  waiting_.push_back(&read);
  if (first) {
    timer_->arm(now + kReadIndexRetry);
  }
  if (first || asked_.empty()) {
    ask();
  }
}

// With a distant leader, a steady reader would otherwise wait a round trip whenever the state
// reaches its bound.
void StaleReads::refresh_ahead_of(const Read& read, base::Instant now) {
  const base::Duration left = read.max_staleness - (now - fresh_as_of_.value_or(now));
  if (refresh_time_ >= kDistantFrom && refresh_time_ < read.max_staleness &&
      left < refresh_time_ * 2 && now - asked_at_ >= kReadIndexRetry) {
    ask();
  }
}

void StaleReads::on_reply(const ReadIndexReply& reply) {
  const auto asked = std::ranges::find(asked_, reply.ticket, &Asked::ticket);
  if (asked == asked_.end()) {
    return;  // a later request was answered already
  }
  const base::Instant stamp = asked->stamp;
  asked_.erase(asked_.begin(), asked + 1);
  if (reply.ok) {
    append_bounded(confirmed_, Confirmed{stamp, reply.index});
    on_progress();
  }
  // A read that arrived after the stamp and needs a fresher state needs another request. It waits
  // for the timer after a refusal, and also while other requests are in flight, because one new
  // request per reply would multiply them.
  const bool later = std::any_of(waiting_.begin(), waiting_.end(),
                                 [stamp](const Read* read) { return read->link.received > stamp; });
  if (reply.ok && later && asked_.empty()) {
    ask();
  }
}

void StaleReads::on_progress() {
  while (!confirmed_.empty() && env_.state_machine.applied() >= confirmed_.front().index) {
    fresh_as_of_ = confirmed_.front().stamp;
    refresh_time_ = env_.executor.now() - confirmed_.front().stamp;
    confirmed_.erase(confirmed_.begin());
  }
  while (true) {
    const base::Instant now = env_.executor.now();
    const auto ready = std::find_if(waiting_.begin(), waiting_.end(),
                                    [this, now](const Read* r) { return is_fresh_for(*r, now); });
    if (ready == waiting_.end()) {
      return;
    }
    Read& read = **ready;
    waiting_.erase(ready);
    env_.reads.local(read);
  }
}

void StaleReads::on_leader() {
  asked_.clear();
  confirmed_.clear();  // after a failover the log may never reach these indexes
  if (!waiting_.empty()) {
    ask();
  }
}

void StaleReads::fail_all(base::ErrorCode code) {
  while (!waiting_.empty()) {
    Read* read = waiting_.back();
    waiting_.pop_back();
    read->complete(base::fail(code, "read of the shard"));
  }
}

bool StaleReads::is_fresh_for(const Read& read, base::Instant now) const {
  if (!fresh_as_of_.has_value()) {
    return false;
  }
  // A state that includes everything committed when the read arrived satisfies any bound.
  return *fresh_as_of_ >= read.link.received || now - *fresh_as_of_ <= read.max_staleness;
}

void StaleReads::ask() {
  const model::NodeId leader = env_.driver.leader();
  if (leader.is_none()) {
    return;  // the timer tries again
  }
  // The stamp is taken before the request leaves, so the leader's confirmation is newer.
  asked_at_ = env_.executor.now();
  append_bounded(asked_, Asked{next_ticket_++, asked_at_});
  ReadIndexRequest request;
  request.ticket = asked_.back().ticket;
  frame_.clear();
  encode(request, frame_);
  if (!env_.peers.send_read_index_request(env_.shard, leader, frame_)) {
    asked_.pop_back();
  }
}

void StaleReads::on_timer() {
  if (!waiting_.empty()) {
    env_.driver.wake({});  // a quiesced replica would not notice that its leader was deposed
  }
  const base::Instant now = env_.executor.now();
  while (true) {
    const auto late = std::find_if(waiting_.begin(), waiting_.end(), [this, now](const Read* r) {
      return now - r->link.received >= env_.options.stale_read_timeout;
    });
    if (late == waiting_.end()) {
      break;
    }
    Read& read = **late;
    waiting_.erase(late);
    const base::ErrorCode code =
        env_.driver.leader().is_none() ? base::ErrorCode::no_leader : base::ErrorCode::too_stale;
    read.complete(base::fail(code, "no fresh enough state in time"));
  }
  if (waiting_.empty()) {
    return;
  }
  if (confirmed_.empty()) {
    ask();
  }
  timer_->arm(now + kReadIndexRetry);
}

}  // namespace ostraka::replica
