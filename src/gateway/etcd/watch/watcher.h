// The types that the parts of the watch hub share. Threads: one reactor.
#pragma once

#include "gateway/grpc/call.h"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::etcd_api::watch {

// An event, encoded once for all watchers.
struct Change {
  std::int64_t revision = 0;
  bool is_delete = false;
  std::string key = {};
  std::string event = {};    // the fields of an Event message without `prev_kv`
  std::string prev_kv = {};  // that field; empty if it is absent

  [[nodiscard]] std::size_t memory() const {
    return sizeof(Change) + key.size() + event.size() + prev_kv.size();
  }
};

// The keys in [begin, end). An empty `end` is above all keys.
struct KeyRange {
  std::string begin = {};
  std::string end = {};

  // From a key and a `range_end` of etcd's API.
  [[nodiscard]] static KeyRange of(std::string key, std::string range_end) {
    const std::string lowest(1, '\0');
    key = key.empty() ? lowest : key;
    if (range_end.empty()) {
      range_end = key + lowest;
    } else if (range_end == lowest) {
      range_end.clear();
    }
    return {.begin = std::move(key), .end = std::move(range_end)};
  }
  [[nodiscard]] bool is_empty() const { return !end.empty() && end <= begin; }
  [[nodiscard]] bool contains(const std::string& key) const {
    return begin <= key && (end.empty() || key < end);
  }
  friend auto operator<=>(const KeyRange&, const KeyRange&) = default;
};

// What a watcher wants from the changes in its range.
struct Filter {
  bool puts = true;
  bool deletes = true;
  bool prev_kv = false;

  [[nodiscard]] bool passes(const Change& change) const {
    return change.is_delete ? deletes : puts;
  }
  friend bool operator==(const Filter&, const Filter&) = default;
};

// Whole revisions for one watcher, or for several with the same range, filter and cursor.
struct Delivery {
  std::vector<const Change*> changes = {};
  std::int64_t revision = 0;  // the watcher is then complete up to and including this revision
  std::string encoded = {};   // set by the first receiver, for the others
};

struct Watcher;

// The watchers of one key range.
struct WatcherGroup {
  KeyRange range = {};
  std::list<Watcher*> watchers = {};
  std::vector<const Change*> matches = {};  // only while a batch is dispatched
};

// A stream or a wait: the owner of watchers, and the unit of flow control and fairness.
class Subscriber {
 public:
  Subscriber() = default;
  Subscriber(const Subscriber&) = delete;
  Subscriber& operator=(const Subscriber&) = delete;
  virtual ~Subscriber() = default;

  [[nodiscard]] virtual bool is_stream() const = 0;
  [[nodiscard]] virtual bool is_writable() const = 0;
  // Must not add or remove watchers.
  virtual void on_changes(Watcher& watcher, Delivery& delivery) = 0;
  // The watcher's next revision is compacted. Must remove that watcher, and no other.
  virtual void on_compacted(Watcher& watcher, std::int64_t compact_revision) = 0;
  // After Dispatcher::await_advance(). Must not add or remove watchers.
  virtual void on_advance() {}
  // Users or roles have changed. Must not add or remove watchers.
  virtual void on_auth_change() {}
  // While true, it is not writable, and must not get even the changes that are already under way.
  [[nodiscard]] virtual bool is_suspended() const { return false; }
  // Must remove all watchers and unsubscribe. There is no status if the hub is being destroyed.
  virtual void on_end(const std::optional<grpc::Status>& status) = 0;

  // Used by the dispatcher.
  struct Link {
    std::uint64_t number = 0;
    std::list<Watcher*> queue = {};  // the watchers in the state `queued`
    std::size_t reads = 0;           // in the states `awaits_read` and `reading`
    bool has_turn = false;           // it is in the dispatcher's queue of turns

    [[nodiscard]] bool has_slow_watchers() const { return !queue.empty() || reads != 0; }
  } link;
};

class ChangeReader;

// A cursor into the change log. It holds no events.
struct Watcher {
  enum class State : std::uint8_t {
    synced,       // has all its events up to the feed's revision
    queued,       // behind; waits for its subscriber's turn
    awaits_read,  // behind the recent changes; waits for a read slot
    reading,      // reads stored history
  };

  Filter filter = {};
  // The first revision that it has not received. A synced watcher's cursor is the higher of this
  // and the feed's, so that a revision costs nothing for watchers of other keys.
  std::int64_t next = 0;

  // Used by the dispatcher.
  State state = State::synced;
  Subscriber* subscriber = nullptr;
  WatcherGroup* group = nullptr;
  std::list<Watcher*>::iterator in_group = {};
  std::list<Watcher*>::iterator in_queue = {};  // the subscriber's queue, or the queue for reads
  ChangeReader* reader = nullptr;
};

}  // namespace ostraka::gateway::etcd_api::watch
