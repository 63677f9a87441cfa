#include "gateway/etcd/watch/dispatcher.h"

#include "base/assert.h"

#include <algorithm>
#include <string>
#include <utility>

namespace ostraka::gateway::etcd_api::watch {
namespace {

using State = Watcher::State;

// Reads of stored history at a time. Each holds one step, and competes with clients' reads.
constexpr std::size_t kReadsMax = 8;
// Fewer for one subscriber, so that a stream with many slow watchers does not delay the others.
constexpr std::size_t kReadsPerSubscriberMax = 2;
// The size of a delivery from the recent changes, unless one revision is larger.
constexpr std::size_t kDeliveryBytes = std::size_t{512} << 10;
// After this much work in one reactor turn, the remaining watchers wait for the next turn.
constexpr std::size_t kTurnBytes = std::size_t{16} << 20;

std::size_t key_bytes_of(const KeyRange& range) { return range.begin.size() + range.end.size(); }

}  // namespace

Dispatcher::Dispatcher(port::Executor& executor, router::Router& router, KeyspaceClient& client,
                       WatchOptions options)
    : executor_(executor),
      client_(client),
      options_(options),
      recent_(options_.recent_bytes_max),
      feed_(executor, router, client, options_.keyspace,
            [this](ChangeReader::Result batch) { on_feed(std::move(batch)); }),
      turn_timer_(executor.make_timer([this] { run_turns(); })) {
  for (std::size_t i = 0; i < kReadsMax; ++i) {
    readers_.push_back(std::make_unique<ChangeReader>(executor, client));
  }
}

void Dispatcher::subscribe(Subscriber& subscriber) {
  subscriber.link.number = ++last_number_;
  subscribers_.emplace(last_number_, &subscriber);
}

void Dispatcher::unsubscribe(Subscriber& subscriber) {
  OSTRAKA_ASSERT(!subscriber.link.has_slow_watchers(), "its watchers are removed first");
  subscribers_.erase(subscriber.link.number);
  awaiting_advance_.erase(subscriber.link.number);
}

bool Dispatcher::has_room_for(const KeyRange& range) const {
  return watchers_ < options_.watchers_max &&
         key_bytes_ + key_bytes_of(range) <= options_.watched_key_bytes_max;
}

void Dispatcher::add(Subscriber& subscriber, Watcher& watcher, KeyRange range,
                     std::int64_t current) {
  OSTRAKA_ASSERT(watcher.next > 0 && !range.is_empty(), "a watcher has a cursor and keys");
  ++watchers_;
  key_bytes_ += key_bytes_of(range);
  prev_kv_watchers_ += watcher.filter.prev_kv ? 1 : 0;
  feed_.set_prev_kv(prev_kv_watchers_ != 0);
  if (!feed_.is_running()) {
    feed_.start(current);
    recent_.restart(current);
    dispatched_ = current;
  }
  watcher.subscriber = &subscriber;
  watcher.group = &index_.group_of(std::move(range));
  watcher.in_group = watcher.group->watchers.insert(watcher.group->watchers.end(), &watcher);
  place(watcher);
}

void Dispatcher::remove(Watcher& watcher) {
  if (watcher.state == State::queued) {
    watcher.subscriber->link.queue.erase(watcher.in_queue);
  } else if (watcher.state != State::synced) {
    end_read(watcher);
  }
  --watchers_;
  key_bytes_ -= key_bytes_of(watcher.group->range);
  prev_kv_watchers_ -= watcher.filter.prev_kv ? 1 : 0;
  feed_.set_prev_kv(prev_kv_watchers_ != 0);
  watcher.group->watchers.erase(watcher.in_group);
  if (watcher.group->watchers.empty()) {
    index_.erase(*watcher.group);
  }
  watcher.group = nullptr;
  run_soon();
}

void Dispatcher::observe(const etcd::ResponseHeader& header, std::int64_t compact_revision) {
  newest_revision_ = std::max(newest_revision_, header.revision);
  generation_ = std::max(generation_, header.raft_term);
  compact_revision_ = std::max(compact_revision_, compact_revision);
}

etcd::ResponseHeader Dispatcher::header_at(std::int64_t revision) const {
  return {.cluster_id = options_.cluster_id,
          .member_id = options_.member_id,
          .revision = revision,
          .raft_term = generation_};
}

WatchStats Dispatcher::stats() const {
  WatchStats stats{
      .watchers = watchers_, .recent_bytes = recent_.bytes(), .events_sent = events_sent_};
  for (const auto& [number, subscriber] : subscribers_) {
    stats.slow_watchers += subscriber->link.queue.size() + subscriber->link.reads;
    stats.streams += subscriber->is_stream() ? 1 : 0;
  }
  return stats;
}

void Dispatcher::on_feed(ChangeReader::Result batch) {
  if (!batch.has_value()) {
    end_all(batch.error());
    return;
  }
  observe(batch->header, batch->compact_revision);
  observe_auth(batch->auth_revision);
  const std::int64_t first = std::exchange(dispatched_, batch->revision) + 1;
  if (first == 1) {
    recent_.restart(batch->revision);  // no watcher is synced before the feed has a revision
    run_soon();
  } else if (batch->is_compacted) {
    recent_.restart(batch->revision);
    cancel_compacted(first, batch->compact_revision);
  } else {
    dispatch(*batch, first);
    recent_.append(*std::move(batch));
  }
  announce_advance();
}

// A batch has the auth revision that was current after its last change, so streams are suspended
// before they could get a change that follows a revocation.
void Dispatcher::observe_auth(std::uint64_t auth_revision) {
  if (auth_revision == 0 || std::exchange(auth_revision_, auth_revision) == auth_revision) {
    return;
  }
  ++auth_changes_;
  for (const auto& [number, subscriber] : subscribers_) {
    subscriber->on_auth_change();
  }
}

// The feed has skipped the revisions from `first` on. Slow watchers find that out by their reads.
void Dispatcher::cancel_compacted(std::int64_t first, std::int64_t compact_revision) {
  std::vector<WatcherGroup*> groups;
  index_.list(groups);
  std::vector<Watcher*> compacted;
  for (const WatcherGroup* group : groups) {
    for (Watcher* watcher : group->watchers) {
      if (watcher->state == State::synced && std::max(watcher->next, first) < compact_revision) {
        compacted.push_back(watcher);
      }
    }
  }
  for (Watcher* watcher : compacted) {
    watcher->subscriber->on_compacted(*watcher, compact_revision);
  }
}

void Dispatcher::dispatch(const Batch& batch, std::int64_t first) {
  std::vector<WatcherGroup*> matched;
  std::vector<WatcherGroup*> found;
  for (const Change& change : batch.changes) {
    found.clear();
    index_.find(change.key, found);
    for (WatcherGroup* group : found) {
      if (group->matches.empty()) {
        matched.push_back(group);
      }
      group->matches.push_back(&change);
    }
  }
  std::size_t bytes = 0;
  for (WatcherGroup* group : matched) {
    dispatch_to(*group, batch, first, bytes);
    group->matches = std::vector<const Change*>();
  }
}

void Dispatcher::dispatch_to(WatcherGroup& group, const Batch& batch, std::int64_t first,
                             std::size_t& bytes) {
  Delivery delivery;
  std::optional<std::pair<Filter, std::int64_t>> built_for;
  for (Watcher* watcher : group.watchers) {
    if (watcher->state != State::synced || watcher->next > batch.revision) {
      continue;
    }
    watcher->next = std::max(watcher->next, first);
    if (bytes > kTurnBytes || !watcher->subscriber->is_writable() ||
        (watcher->filter.prev_kv && !batch.has_prev_kv)) {
      enqueue(*watcher);
      continue;
    }
    if (const std::pair wanted(watcher->filter, watcher->next); built_for != wanted) {
      built_for = wanted;
      delivery = {.revision = batch.revision};
      for (const Change* change : group.matches) {
        if (change->revision >= watcher->next && watcher->filter.passes(*change)) {
          delivery.changes.push_back(change);
        }
      }
    }
    deliver(*watcher, delivery);
    bytes += delivery.encoded.size();
  }
}

void Dispatcher::deliver(Watcher& watcher, Delivery& delivery) {
  OSTRAKA_ASSERT(delivery.changes.empty() || delivery.changes.front()->revision >= watcher.next,
                 "no change is delivered twice");
  OSTRAKA_ASSERT(delivery.revision <= feed_.revision(), "no watcher passes the feed");
  watcher.next = std::max(watcher.next, delivery.revision + 1);
  if (!delivery.changes.empty()) {
    events_sent_ += delivery.changes.size();
    watcher.subscriber->on_changes(watcher, delivery);
  }
}

void Dispatcher::enqueue(Watcher& watcher) {
  std::list<Watcher*>& queue = watcher.subscriber->link.queue;
  watcher.state = State::queued;
  watcher.in_queue = queue.insert(queue.end(), &watcher);
  offer_turn(*watcher.subscriber);
}

void Dispatcher::place(Watcher& watcher) {
  if (feed_.revision() != 0 && watcher.next > feed_.revision()) {
    watcher.state = State::synced;
  } else {
    enqueue(watcher);
  }
}

// A turn is not withdrawn if the subscriber stops being writable. Otherwise a busy synced watcher
// could use up every window of a stream, and starve the stream's slow watchers.
void Dispatcher::offer_turn(Subscriber& subscriber) {
  Subscriber::Link& link = subscriber.link;
  if (!link.has_turn && !link.queue.empty() && link.reads < kReadsPerSubscriberMax &&
      subscriber.is_writable()) {
    link.has_turn = true;
    turns_.push_back(link.number);
    run_soon();
  }
}

void Dispatcher::run_turns() {
  if (watchers_ == 0) {
    feed_.stop();
    recent_.restart(0);
  } else if (feed_.revision() == 0) {
    return;  // until the feed's first batch
  }
  std::size_t bytes = 0;
  while (!turns_.empty() && bytes <= kTurnBytes) {
    const auto found = subscribers_.find(turns_.front());
    turns_.pop_front();
    if (found != subscribers_.end()) {
      take_turn(*found->second, bytes);
    }
  }
  if (turns_.empty()) {
    turn_timer_->disarm();
  } else {
    run_soon();
  }
  start_reads();
  announce_advance();
}

void Dispatcher::take_turn(Subscriber& subscriber, std::size_t& bytes) {
  Subscriber::Link& link = subscriber.link;
  if (!link.queue.empty() && !subscriber.is_suspended()) {
    Watcher& watcher = *link.queue.front();
    link.queue.pop_front();
    if (watcher.next > feed_.revision()) {
      place(watcher);
    } else if (watcher.next > compact_revision_ && recent_.covers(watcher)) {
      // Only the store answers for compacted revisions, so that the buffer changes no result.
      Delivery delivery = recent_.next_for(watcher, kDeliveryBytes, bytes);
      deliver(watcher, delivery);
      place(watcher);
    } else {
      ++link.reads;
      watcher.state = State::awaits_read;
      watcher.in_queue = read_queue_.insert(read_queue_.end(), &watcher);
    }
  }
  link.has_turn = false;
  offer_turn(subscriber);
}

void Dispatcher::start_reads() {
  for (const std::unique_ptr<ChangeReader>& reader : readers_) {
    if (reader->is_running() || read_queue_.empty()) {
      continue;
    }
    Watcher& watcher = *read_queue_.front();
    read_queue_.pop_front();
    watcher.state = State::reading;
    watcher.reader = reader.get();
    const KeyRange& range = watcher.group->range;
    reader->start(
        {.key = range.begin,
         .range_end = range.end.empty() ? std::string(1, '\0') : range.end,
         .revision = watcher.next,
         .prev_kv = watcher.filter.prev_kv,
         .last_revision = feed_.revision()},
        [this, &watcher](ChangeReader::Result batch) { on_history(watcher, std::move(batch)); });
  }
}

void Dispatcher::on_history(Watcher& watcher, ChangeReader::Result batch) {
  if (!batch.has_value()) {
    watcher.subscriber->on_end(batch.error());
    return;
  }
  observe(batch->header, batch->compact_revision);
  observe_auth(batch->auth_revision);
  if (watcher.subscriber->is_suspended()) {
    end_read(watcher);
    place(watcher);
    return;
  }
  if (batch->is_compacted) {
    watcher.subscriber->on_compacted(watcher, batch->compact_revision);
    return;
  }
  Delivery delivery{.revision = batch->revision};
  for (const Change& change : batch->changes) {
    if (watcher.filter.passes(change)) {
      delivery.changes.push_back(&change);
    }
  }
  deliver(watcher, delivery);
  end_read(watcher);
  place(watcher);
}

void Dispatcher::end_read(Watcher& watcher) {
  if (watcher.state == State::reading) {
    std::exchange(watcher.reader, nullptr)->cancel();
  } else {
    read_queue_.erase(watcher.in_queue);
  }
  --watcher.subscriber->link.reads;
  offer_turn(*watcher.subscriber);
  run_soon();
}

void Dispatcher::announce_advance() {
  for (const std::uint64_t number : std::exchange(awaiting_advance_, {})) {
    subscribers_.at(number)->on_advance();
  }
}

void Dispatcher::end_all(const std::optional<grpc::Status>& status) {
  while (!subscribers_.empty()) {
    subscribers_.begin()->second->on_end(status);
  }
}

}  // namespace ostraka::gateway::etcd_api::watch
