#include "gateway/resp/tracking/tracking.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

// Memory of an entry besides its key and its readers.
constexpr std::size_t kEntryBytes = 160;

}  // namespace

void Tracking::add(std::uint64_t number, InvalidationListener& subscriber, bool no_loop) {
  subscribers_.insert_or_assign(number, Subscriber{.subscriber = &subscriber, .no_loop = no_loop});
}

// The client's entries in the table are dropped lazily, at the next write of each key.
void Tracking::remove(std::uint64_t number) {
  subscribers_.erase(number);
  if (subscribers_.empty()) {
    wants_sharded_writes_ = false;
    caches_sharded_keys_ = false;
    table_.clear();
    entries_.clear();
    items_ = 0;
    bytes_ = 0;
  }
}

void Tracking::remember(std::uint64_t number, base::ByteView key, std::size_t keys_max) {
  auto found = table_.find(key);
  if (found == table_.end()) {
    const auto entry = entries_.insert(entries_.end(), {.key = std::string(key), .readers = {}});
    found = table_.emplace(entry->key, entry).first;
    bytes_ += kEntryBytes + key.size();
  }
  std::vector<std::uint64_t>& readers = found->second->readers;
  if (std::ranges::find(readers, number) == readers.end()) {
    readers.push_back(number);
    ++items_;
    bytes_ += sizeof(number);
  }
  shrink_to(keys_max);
}

void Tracking::shrink_to(std::size_t keys_max) {
  while ((keys_max != 0 && table_.size() > keys_max) || bytes_ > kBytesMax) {
    drop(entries_.begin());
  }
}

bool Tracking::forget(std::uint64_t number, base::ByteView key) {
  const auto found = table_.find(key);
  if (found == table_.end() || std::erase(found->second->readers, number) == 0) {
    return false;
  }
  --items_;
  bytes_ -= sizeof(number);
  if (found->second->readers.empty()) {
    drop(found->second);
  }
  return true;
}

void Tracking::add_prefix(std::uint64_t number, base::ByteView prefix) {
  wants_sharded_writes_ = true;  // also in keyspaces that are created later
  std::set<std::uint64_t>& readers = prefixes_[std::string(prefix)];
  if (readers.empty()) {
    ++lengths_[prefix.size()];
  }
  readers.insert(number);
}

void Tracking::remove_prefix(std::uint64_t number, base::ByteView prefix) {
  const auto found = prefixes_.find(prefix);
  if (found == prefixes_.end()) {
    return;
  }
  found->second.erase(number);
  if (found->second.empty()) {
    const auto length = lengths_.find(prefix.size());
    if (--length->second == 0) {
      lengths_.erase(length);
    }
    prefixes_.erase(found);
  }
}

void Tracking::notify(std::uint64_t number, base::ByteView key, std::uint64_t writer) const {
  const auto found = subscribers_.find(number);
  if (found != subscribers_.end() && !(found->second.no_loop && writer == number)) {
    found->second.subscriber->on_invalidate(key);
  }
}

void Tracking::drop(Entries::iterator entry) {
  table_.erase(entry->key);
  items_ -= entry->readers.size();
  bytes_ -= kEntryBytes + entry->key.size() + entry->readers.size() * sizeof(std::uint64_t);
  const Entry dropped = std::move(*entry);
  entries_.erase(entry);
  for (const std::uint64_t number : dropped.readers) {
    notify(number, dropped.key, 0);
  }
}

// A NOLOOP client stays a reader of a key that it wrote. It may have read the key again before this
// node applied the write, or in the script that made the write.
void Tracking::invalidate(Entries::iterator entry, model::KeyspaceId keyspace,
                          std::uint64_t writer) {
  const std::size_t erased = std::erase_if(entry->readers, [&](std::uint64_t number) {
    const auto found = subscribers_.find(number);
    if (found == subscribers_.end()) {
      return true;
    }
    if (!keyspace.is_none() && !found->second.subscriber->may_observe(keyspace)) {
      return false;
    }
    notify(number, entry->key, writer);
    return number != writer;
  });
  items_ -= erased;
  bytes_ -= erased * sizeof(std::uint64_t);
  if (entry->readers.empty()) {
    drop(entry);
  }
}

void Tracking::on_written(model::KeyspaceId keyspace, base::ByteView key, std::uint64_t writer) {
  if (const auto found = table_.find(key); found != table_.end()) {
    invalidate(found->second, keyspace, writer);
  }
  for (const auto& [length, count] : lengths_) {
    if (length > key.size()) {
      break;
    }
    if (const auto found = prefixes_.find(key.substr(0, length)); found != prefixes_.end()) {
      for (const std::uint64_t number : found->second) {
        notify(number, key, writer);
      }
    }
  }
}

bool Tracking::may_cache_sharded_keys() {
  wants_sharded_writes_ = true;
  const bool may = peers_ != nullptr && peers_->are_all_reporting();
  caches_sharded_keys_ = caches_sharded_keys_ || may;
  return may;
}

void Tracking::on_written_in_shard(model::KeyspaceId keyspace, std::optional<base::ByteView> key,
                                   std::uint64_t writer) {
  if (key) {
    on_written(keyspace, *key, writer);
  } else if (caches_sharded_keys_ || !prefixes_.empty()) {
    on_all_written();
  }
  if (peers_ != nullptr) {
    peers_->notify(keyspace, key, writer);
  }
}

void Tracking::on_invalidations_missed() {
  if (caches_sharded_keys_) {
    on_all_written();
  }
}

void Tracking::on_all_written() {
  caches_sharded_keys_ = false;
  table_.clear();
  entries_.clear();
  items_ = 0;
  bytes_ = 0;
  for (const auto& [number, subscriber] : subscribers_) {
    subscriber.subscriber->on_invalidate(std::nullopt);
  }
}

}  // namespace ostraka::gateway::resp
