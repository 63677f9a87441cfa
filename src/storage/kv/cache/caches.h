// The size limits of a shard's databases: the replicated settings, and the hooks through which
// reads and writes update each replica's sizes and access data (cache.h).
//
// Callers test is_on() before a hook, so a shard without a limit pays one comparison.
// Design: docs/design/0052; format: docs/formats/state.md. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/cache_limit.h"
#include "model/ids.h"
#include "storage/kv/state/pending.h"
#include "storage/kv/types/collection/elements.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {

class ShardState;
struct Cache;

// Replicated. It remains when the limit is removed, so that a delayed step cannot restore it.
struct CacheSetting {
  std::uint64_t version = 0;  // of the model::CacheRecord
  model::CacheLimit share = {};
  bool is_full = false;  // writes that add data are refused
  std::uint64_t evicted_keys = 0;

  [[nodiscard]] bool may_evict(std::int64_t expiry_ms) const {
    return share.bytes != 0 && share.policy != model::EvictionPolicy::noeviction &&
           (expiry_ms != 0 || !model::is_volatile(share.policy));
  }
};
// By the keyspace that clients see, so a limit stays with its database number in a SWAPDB.
using CacheSettings = std::map<model::KeyspaceId, CacheSetting>;

// Empty if there are no settings.
[[nodiscard]] std::string encode_cache_settings(const CacheSettings& settings);
// Writes nothing if there are no settings.
void put_cache_settings(port::WriteBatch& batch, model::ShardId shard,
                        const CacheSettings& settings);
// Errors: io_error, corruption, format_unknown.
[[nodiscard]] base::Result<CacheSettings> load_cache_settings(port::Engine& engine,
                                                              model::ShardId shard);

class Caches final : private RowMeter {
 public:
  explicit Caches(ShardState& state);
  ~Caches() override;

  // Whether any database of the shard has a limit.
  [[nodiscard]] bool is_on() const { return is_on_; }
  [[nodiscard]] const CacheSettings& settings() const { return settings_; }
  // The default for a database that never had a limit.
  [[nodiscard]] CacheSetting setting_of(model::KeyspaceId keyspace) const;
  [[nodiscard]] const std::vector<std::unique_ptr<Cache>>& all() const { return caches_; }
  // Null for a database without a limit.
  [[nodiscard]] Cache* find(model::KeyspaceId keyspace) const;

  // Replaces the settings with those of the engine, and forgets everything else.
  void reset(const CacheSettings& stored);
  void set(model::KeyspaceId keyspace, const CacheSetting& setting);
  // Both require a limit.
  void set_full(model::KeyspaceId keyspace, bool is_full);
  void count_eviction(model::KeyspaceId keyspace);
  // Adds changed settings to the batch.
  void emit();

  // The hooks. Only on_read() has an effect in a dry run, because scripts read there.
  void on_read(base::ByteView stored_key, std::uint64_t hash, std::int64_t expiry_ms);
  // As SizeMeter::on_record().
  void on_record(const Slot& slot, std::optional<std::int64_t> expiry_ms);
  void on_rows_released(const std::string& rows);
  // The database is now empty, or has keys that were not written one by one.
  void on_keys_replaced(model::KeyspaceId keyspace, bool is_empty);

 private:
  void on_rows_created(const std::string& rows) override;
  void on_row(base::ByteView row, std::optional<std::size_t> value_bytes, bool is_new) override;
  // The cache that a stored key or row belongs to, or null.
  [[nodiscard]] Cache* owner_of(base::ByteView stored_key) const;
  // Calls `change` with the owner, if there is one, and updates its debt.
  template <typename Change>
  void resize(base::ByteView stored_key, Change change);

  ShardState& state_;
  bool is_on_ = false;
  bool is_dirty_ = false;
  CacheSettings settings_;
  std::vector<std::unique_ptr<Cache>> caches_;  // they refer to settings_
};

}  // namespace ostraka::kv
