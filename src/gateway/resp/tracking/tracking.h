// The tracking table for client-side caching (CLIENT TRACKING): which clients of this node cache
// which keys. See docs/design/0015.
//
// A client that has read a key gets one invalidation when the key is written. BCAST clients
// register prefixes and get an invalidation for every matching write. As in Redis, keys are tracked
// by name across all databases that the client may use.
//
// Invariant: a connected client gets an invalidation for every write to a key that it may have
// cached. A key is tracked before it is read, so no write falls in between.
//
// Failures:
// - The table is full: the oldest key is invalidated.
// - Writes may have been missed, for example after a shard changed its leader: clients get the null
//   invalidation, which covers all keys.
// - A write overtakes a reply: the key is invalidated again after the reply (TrackedReads).
//
// One object serves all Redis addresses of a node. Threads: the node's reactor.
#pragma once

#include "base/bytes.h"
#include "base/hash.h"
#include "model/ids.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace ostraka::gateway::resp {

class InvalidationListener {
 public:
  InvalidationListener() = default;
  InvalidationListener(const InvalidationListener&) = delete;
  InvalidationListener& operator=(const InvalidationListener&) = delete;
  virtual ~InvalidationListener() = default;
  // nullopt means all keys. Must not modify the tracking table.
  virtual void on_invalidate(std::optional<base::ByteView> key) = 0;
  // Whether the client may learn of writes in the keyspace. Must not modify the table either.
  [[nodiscard]] virtual bool may_observe(model::KeyspaceId keyspace) = 0;
};

// Exchanges invalidations with other nodes for sharded keys, whose writes this node may not apply.
class InvalidationPeers {
 public:
  InvalidationPeers() = default;
  InvalidationPeers(const InvalidationPeers&) = delete;
  InvalidationPeers& operator=(const InvalidationPeers&) = delete;
  virtual ~InvalidationPeers() = default;
  // Whether another node wants invalidations for the writes on this node.
  [[nodiscard]] virtual bool listen() const = 0;
  // Reports a write in a shard that this node leads; nullopt means that any key may have changed.
  virtual void notify(model::KeyspaceId keyspace, std::optional<base::ByteView> key,
                      std::uint64_t writer) = 0;
  // Whether every node that may serve a read currently reports its writes to this node.
  [[nodiscard]] virtual bool are_all_reporting() const = 0;
};

class Tracking {
 public:
  // Memory limit of the table, in addition to the limit on the number of keys.
  static constexpr std::size_t kBytesMax = std::size_t{256} << 20;

  // `number` is unique in the cluster and identifies the writer in log entries. With `no_loop`, the
  // client gets no invalidations for its own writes.
  void add(std::uint64_t number, InvalidationListener& subscriber, bool no_loop);
  void remove(std::uint64_t number);
  // Records that the client has read the key, or is about to.
  void remember(std::uint64_t number, base::ByteView key, std::size_t keys_max);
  // Invalidates the oldest keys beyond `keys_max`; 0 means only the memory limit.
  void shrink_to(std::size_t keys_max);
  // Stops tracking a key that the caller invalidates itself. Returns false if it was not tracked.
  bool forget(std::uint64_t number, base::ByteView key);
  void add_prefix(std::uint64_t number, base::ByteView prefix);
  void remove_prefix(std::uint64_t number, base::ByteView prefix);

  // A write in an unknown (none) keyspace invalidates the key for all clients.
  void on_written(model::KeyspaceId keyspace, base::ByteView key, std::uint64_t writer);
  void on_all_written();

  // Null (the default) means that writes to sharded keys are not reported.
  void set_peers(InvalidationPeers* peers) { peers_ = peers; }
  // Call when a client reads a sharded key. Returns false if the client must not cache it.
  [[nodiscard]] bool may_cache_sharded_keys();
  // Whether a client of this node needs invalidations for sharded keys.
  [[nodiscard]] bool watches_shards() const {
    return caches_sharded_keys_ || wants_sharded_writes_;
  }
  [[nodiscard]] bool wants_sharded_writes() const {
    return watches_shards() || (peers_ != nullptr && peers_->listen());
  }
  // Reports a write in a shard that this node leads; nullopt means any key.
  void on_written_in_shard(model::KeyspaceId keyspace, std::optional<base::ByteView> key,
                           std::uint64_t writer);
  // Call when writes to sharded keys may have been missed.
  void on_invalidations_missed();

  [[nodiscard]] bool is_used() const { return !subscribers_.empty(); }
  [[nodiscard]] std::size_t clients() const { return subscribers_.size(); }
  [[nodiscard]] std::size_t keys() const { return table_.size(); }
  [[nodiscard]] std::size_t items() const { return items_; }
  [[nodiscard]] std::size_t prefixes() const { return prefixes_.size(); }

 private:
  struct Subscriber {
    InvalidationListener* subscriber;
    bool no_loop;
  };
  struct Entry {
    std::string key;
    std::vector<std::uint64_t> readers;
  };
  using Entries = std::list<Entry>;  // oldest first
  struct Hash {
    std::size_t operator()(std::string_view key) const { return base::hash64(key); }
  };

  void notify(std::uint64_t number, base::ByteView key, std::uint64_t writer) const;
  void invalidate(Entries::iterator entry, model::KeyspaceId keyspace, std::uint64_t writer);
  void drop(Entries::iterator entry);

  std::map<std::uint64_t, Subscriber> subscribers_;
  Entries entries_;
  std::unordered_map<std::string_view, Entries::iterator, Hash> table_;  // keys point into entries
  std::size_t items_ = 0;
  std::size_t bytes_ = 0;
  std::map<std::string, std::set<std::uint64_t>, std::less<>> prefixes_;
  std::map<std::size_t, std::size_t> lengths_;  // prefix length -> number of prefixes
  InvalidationPeers* peers_ = nullptr;
  bool wants_sharded_writes_ = false;  // a client has read a sharded key, or used BCAST
  bool caches_sharded_keys_ = false;   // a client may have cached a sharded key that it read
};

}  // namespace ostraka::gateway::resp
