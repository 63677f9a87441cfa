// Hands the changes of one keyspace to its watchers.
//
// Invariant: each watcher receives every change in its range from its first revision on, once, in
// order and in whole revisions, until it is removed or its next revision is compacted.
//
// A synced watcher is served from the feed's batches. A watcher that cannot take a batch keeps its
// cursor and becomes slow. Subscribers with slow watchers take turns, and each turn advances one
// watcher from the recent changes or from stored history. A slow watcher never passes the feed, so
// it is synced again exactly when it reaches the feed. Threads: one reactor.
#pragma once

#include "gateway/etcd/call/keyspace_client.h"
#include "gateway/etcd/watch/feed.h"
#include "gateway/etcd/watch/range_index.h"
#include "gateway/etcd/watch/reads.h"
#include "gateway/etcd/watch/recent_changes.h"
#include "gateway/etcd/watch/watch_hub.h"
#include "gateway/etcd/watch/watcher.h"
#include "port/executor.h"
#include "routing/router/router.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

namespace ostraka::gateway::etcd_api::watch {

class Dispatcher {
 public:
  Dispatcher(port::Executor& executor, router::Router& router, KeyspaceClient& client,
             WatchOptions options);
  Dispatcher(const Dispatcher&) = delete;
  Dispatcher& operator=(const Dispatcher&) = delete;
  ~Dispatcher() { end_all(std::nullopt); }

  // None of these six methods calls back, except for Subscriber::is_writable().
  void subscribe(Subscriber& subscriber);
  // After all its watchers are removed.
  void unsubscribe(Subscriber& subscriber);
  // The watcher's filter and cursor are set. `current` is a revision that the keyspace has just
  // had, or 0.
  void add(Subscriber& subscriber, Watcher& watcher, KeyRange range, std::int64_t current);
  void remove(Watcher& watcher);
  // Call when the subscriber has become writable.
  void offer_turn(Subscriber& subscriber);
  // Requests one call of on_advance(), after the feed or a slow watcher has next advanced.
  void await_advance(Subscriber& subscriber) { awaiting_advance_.insert(subscriber.link.number); }

  // Records what a read has shown about the keyspace.
  void observe(const etcd::ResponseHeader& header, std::int64_t compact_revision);
  [[nodiscard]] etcd::ResponseHeader header_at(std::int64_t revision) const;
  // Every synced watcher is complete up to and including this revision.
  [[nodiscard]] std::int64_t synced_revision() const { return feed_.revision(); }
  [[nodiscard]] std::int64_t newest_revision() const { return newest_revision_; }
  // How often it has called Subscriber::on_auth_change().
  [[nodiscard]] std::uint64_t auth_changes() const { return auth_changes_; }

  [[nodiscard]] bool has_room_for(const KeyRange& range) const;
  [[nodiscard]] WatchStats stats() const;
  [[nodiscard]] const WatchOptions& options() const { return options_; }
  [[nodiscard]] port::Executor& executor() { return executor_; }
  [[nodiscard]] KeyspaceClient& client() { return client_; }

 private:
  void on_feed(ChangeReader::Result batch);
  void observe_auth(std::uint64_t auth_revision);
  void cancel_compacted(std::int64_t first, std::int64_t compact_revision);
  void dispatch(const Batch& batch, std::int64_t first);
  void dispatch_to(WatcherGroup& group, const Batch& batch, std::int64_t first, std::size_t& bytes);
  void deliver(Watcher& watcher, Delivery& delivery);
  void enqueue(Watcher& watcher);
  // Makes a watcher that is in no queue synced or queued, as its cursor requires.
  void place(Watcher& watcher);
  void run_soon() { turn_timer_->arm(executor_.now()); }
  void run_turns();
  void take_turn(Subscriber& subscriber, std::size_t& bytes);
  void start_reads();
  void on_history(Watcher& watcher, ChangeReader::Result batch);
  void end_read(Watcher& watcher);
  void announce_advance();
  void end_all(const std::optional<grpc::Status>& status);

  port::Executor& executor_;
  KeyspaceClient& client_;
  WatchOptions options_;
  RangeIndex index_;
  RecentChanges recent_;
  Feed feed_;
  std::int64_t dispatched_ = 0;  // the end of the last batch that on_feed() has handled
  std::int64_t newest_revision_ = 0;
  std::int64_t compact_revision_ = 0;
  std::uint64_t generation_ = 0;
  std::uint64_t auth_revision_ = 0;
  std::uint64_t auth_changes_ = 0;

  std::map<std::uint64_t, Subscriber*> subscribers_;  // by Link::number
  std::uint64_t last_number_ = 0;
  std::deque<std::uint64_t> turns_;  // may include subscribers that have left
  std::set<std::uint64_t> awaiting_advance_;
  std::list<Watcher*> read_queue_;
  std::vector<std::unique_ptr<ChangeReader>> readers_;
  std::unique_ptr<port::Timer> turn_timer_;

  std::size_t watchers_ = 0;
  std::size_t prev_kv_watchers_ = 0;
  std::size_t key_bytes_ = 0;
  std::uint64_t events_sent_ = 0;
};

}  // namespace ostraka::gateway::etcd_api::watch
