// Client-side caching: which clients of this node keep copies of which keys (CLIENT TRACKING).
//
// A client that has read a key is told once when that is written, or that all of its copies are
// stale. Others name prefixes and are told of every key that begins with one. The table is bounded:
// beyond, the oldest key is called stale. Keys count by their names, whatever the database, as in
// Redis. One object for all Redis addresses of a node. Threads: the node's reactor.
#pragma once

#include "base/bytes.h"
#include "base/hash.h"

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
  // None: whatever it has. Must not change what is tracked.
  virtual void on_invalidate(std::optional<base::ByteView> key) = 0;
};

// The other nodes, for keys in shards, whose writes this node may not apply.
class InvalidationPeers {
 public:
  InvalidationPeers() = default;
  InvalidationPeers(const InvalidationPeers&) = delete;
  InvalidationPeers& operator=(const InvalidationPeers&) = delete;
  virtual ~InvalidationPeers() = default;
  // Whether somebody elsewhere wants to know what is written here.
  [[nodiscard]] virtual bool listen() const = 0;
  // Of a shard that this node leads; none: any key may be another one.
  virtual void notify(std::optional<base::ByteView> key, std::uint64_t writer) = 0;
  // Whether every node that may answer a read now tells this one what is written there.
  [[nodiscard]] virtual bool are_all_reporting() const = 0;
};

class Tracking {
 public:
  // Of the table, whatever number of keys is allowed.
  static constexpr std::size_t kBytesMax = std::size_t{256} << 20;

  // The number is unique in the cluster: the log tells by it who wrote. `no_loop`: it is not
  // told what it has written itself.
  void add(std::uint64_t number, InvalidationListener& subscriber, bool no_loop);
  void remove(std::uint64_t number);
  // It has read the key, or is about to.
  void remember(std::uint64_t number, base::ByteView key, std::size_t keys_max);
  // The oldest keys beyond so many are called stale; 0: as many as have room.
  void shrink_to(std::size_t keys_max);
  // It is told otherwise that its copy is stale. False: it had none.
  bool forget(std::uint64_t number, base::ByteView key);
  void add_prefix(std::uint64_t number, base::ByteView prefix);
  void remove_prefix(std::uint64_t number, base::ByteView prefix);

  void on_written(base::ByteView key, std::uint64_t writer);
  void on_all_written();

  // Null, as at first: nobody tells what is written in shards.
  void set_peers(InvalidationPeers* peers) { peers_ = peers; }
  // A client reads a key that lies in a shard. False: it must not keep a copy.
  [[nodiscard]] bool may_cache_sharded_keys();
  // Whether anybody wants to know what is written in shards; of this node's clients alone.
  [[nodiscard]] bool watches_shards() const {
    return caches_sharded_keys_ || wants_sharded_writes_;
  }
  [[nodiscard]] bool wants_sharded_writes() const {
    return watches_shards() || (peers_ != nullptr && peers_->listen());
  }
  // In a shard that this node leads; none: any key.
  void on_written_in_shard(std::optional<base::ByteView> key, std::uint64_t writer);
  // What is written in shards may have been missed.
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
  using Entries = std::list<Entry>;  // the oldest first
  struct Hash {
    std::size_t operator()(std::string_view key) const { return base::hash64(key); }
  };

  void notify(std::uint64_t number, base::ByteView key, std::uint64_t writer) const;
  void drop(Entries::iterator entry, std::uint64_t writer);

  std::map<std::uint64_t, Subscriber> subscribers_;
  Entries entries_;
  std::unordered_map<std::string_view, Entries::iterator, Hash> table_;  // keys lie in the entries
  std::size_t items_ = 0;
  std::size_t bytes_ = 0;
  std::map<std::string, std::set<std::uint64_t>, std::less<>> prefixes_;
  std::map<std::size_t, std::size_t> lengths_;  // of prefixes, and how many have them
  InvalidationPeers* peers_ = nullptr;
  bool wants_sharded_writes_ = false;  // somebody has read such a key
  bool caches_sharded_keys_ = false;   // and may have a copy
};

}  // namespace ostraka::gateway::resp
