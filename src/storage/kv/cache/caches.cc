#include "storage/kv/cache/caches.h"

#include "codec/command/cache_steps.h"
#include "storage/kv/cache/cache.h"
#include "storage/kv/state/lifetime.h"
#include "storage/kv/state/meta_record.h"
#include "storage/kv/state/shard_state.h"
#include "storage/kv/state/stored_keys.h"

#include <algorithm>
#include <utility>

namespace ostraka::kv {
namespace {

using model::EvictionPolicy;

bool ranks_by_frequency(EvictionPolicy policy) {
  return policy == EvictionPolicy::allkeys_lfu || policy == EvictionPolicy::volatile_lfu;
}

bool ranks_by_access(EvictionPolicy policy) {
  return ranks_by_frequency(policy) || policy == EvictionPolicy::allkeys_lru ||
         policy == EvictionPolicy::volatile_lru;
}

}  // namespace

std::string encode_cache_settings(const CacheSettings& settings) {
  std::string record;
  base::Writer out(record);
  if (!settings.empty()) {
    out.u8(kMetaFormatVersion);
  }
  for (const auto& [keyspace, setting] : settings) {
    out.u32(keyspace.value());
    out.u64(setting.version);
    out.u64(setting.share.bytes);
    out.u8(static_cast<std::uint8_t>(setting.share.policy));
    out.u8(setting.is_full ? 1 : 0);
    out.u64(setting.evicted_keys);
  }
  return record;
}

void put_cache_settings(port::WriteBatch& batch, model::ShardId shard,
                        const CacheSettings& settings) {
  if (!settings.empty()) {
    batch.put(port::Family::meta, meta_key(shard, MetaKind::caches),
              encode_cache_settings(settings));
  }
}

base::Result<CacheSettings> load_cache_settings(port::Engine& engine, model::ShardId shard) {
  std::string record;
  OSTRAKA_ASSIGN(const bool present,
                 engine.get(port::Family::meta, meta_key(shard, MetaKind::caches), record));
  CacheSettings settings;
  if (!present) {
    return settings;
  }
  base::Reader in(record);
  if (in.u8() != kMetaFormatVersion && in.ok()) {
    return base::fail(base::ErrorCode::format_unknown, "size limits of a shard");
  }
  while (in.ok() && in.remaining() > 0) {
    CacheSetting& setting = settings[model::KeyspaceId(in.u32())];
    setting = {.version = in.u64(),
               .share = {.bytes = in.u64(), .policy = static_cast<EvictionPolicy>(in.u8())},
               .is_full = in.u8() != 0,
               .evicted_keys = in.u64()};
    if (setting.share.bytes > codec::kCacheBytesMax ||
        setting.share.policy > EvictionPolicy::volatile_ttl) {
      in.mark_bad();
    }
  }
  if (!in.finished()) {
    return base::fail(base::ErrorCode::corruption, "size limits of a shard");
  }
  return settings;
}

Caches::Caches(ShardState& state) : state_(state) {}

Caches::~Caches() = default;

CacheSetting Caches::setting_of(model::KeyspaceId keyspace) const {
  const auto found = settings_.find(keyspace);
  return found == settings_.end() ? CacheSetting() : found->second;
}

Cache* Caches::find(model::KeyspaceId keyspace) const {
  const auto found = std::ranges::find(caches_, keyspace, &Cache::keyspace);
  return found == caches_.end() ? nullptr : found->get();
}

Cache* Caches::owner_of(base::ByteView stored_key) const {
  const auto found = std::ranges::find_if(
      caches_, [stored_key](const auto& cache) { return stored_key.starts_with(cache->prefix); });
  return found == caches_.end() ? nullptr : found->get();
}

void Caches::reset(const CacheSettings& stored) {
  caches_.clear();
  settings_.clear();
  is_on_ = false;
  state_.buffer.elements.meter = nullptr;
  for (const auto& [keyspace, setting] : stored) {
    set(keyspace, setting);
  }
  is_dirty_ = false;
}

void Caches::set(model::KeyspaceId keyspace, const CacheSetting& setting) {
  const EvictionPolicy policy = setting.share.policy;
  const EvictionPolicy before = std::exchange(settings_[keyspace], setting).share.policy;
  is_dirty_ = true;
  if (setting.share.bytes == 0) {
    std::erase_if(caches_, [keyspace](const auto& cache) { return cache->keyspace == keyspace; });
  } else if (find(keyspace) == nullptr) {
    caches_.push_back(std::make_unique<Cache>(state_, keyspace, settings_[keyspace]));
    on_keys_replaced(keyspace, /*is_empty=*/false);
  }
  if (Cache* const cache = find(keyspace); cache != nullptr) {
    cache->debt_bytes = 0;
    if (policy != before) {
      cache->search = {};
    }
    if (!ranks_by_access(policy) || model::is_volatile(policy) != model::is_volatile(before)) {
      cache->accesses.clear();
    }
    cache->accesses.set_order(ranks_by_frequency(policy) ? AccessTable::Order::frequency
                                                         : AccessTable::Order::recency);
  }
  is_on_ = !caches_.empty();
  state_.buffer.elements.meter = is_on_ ? static_cast<RowMeter*>(this) : nullptr;
}

void Caches::set_full(model::KeyspaceId keyspace, bool is_full) {
  settings_.at(keyspace).is_full = is_full;
  is_dirty_ = true;
}

void Caches::count_eviction(model::KeyspaceId keyspace) {
  ++settings_.at(keyspace).evicted_keys;
  is_dirty_ = true;
}

void Caches::emit() {
  if (std::exchange(is_dirty_, false)) {
    put_cache_settings(*state_.buffer.batch, state_.shard, settings_);
  }
}

void Caches::on_keys_replaced(model::KeyspaceId keyspace, bool is_empty) {
  Cache* const cache = find(keyspace);
  if (cache == nullptr || state_.is_dry_run()) {
    return;
  }
  cache->prefix.clear();
  versioned::append_prefix(cache->prefix, state_.prefix(keyspace));
  cache->size.restart(is_empty);
  cache->accesses.clear();
  cache->search = {};
  cache->debt_bytes = 0;
}

void Caches::on_read(base::ByteView stored_key, std::uint64_t hash, std::int64_t expiry_ms) {
  Cache* const cache = owner_of(stored_key);
  if (cache != nullptr && ranks_by_access(cache->setting.share.policy) &&
      cache->may_evict(expiry_ms)) {
    cache->accesses.touch(hash);
  }
}

template <typename Change>
void Caches::resize(base::ByteView stored_key, Change change) {
  Cache* const cache = state_.is_dry_run() ? nullptr : owner_of(stored_key);
  if (cache == nullptr) {
    return;
  }
  const std::uint64_t before = cache->size.bytes();
  change(*cache);
  const std::uint64_t now = cache->size.bytes();
  if (!cache->is_over_limit()) {
    cache->debt_bytes = 0;
  } else if (now > before) {
    cache->debt_bytes += 2 * (now - before);
  } else {
    cache->debt_bytes -= std::min(cache->debt_bytes, before - now);
  }
}

void Caches::on_record(const Slot& slot, std::optional<std::int64_t> expiry_ms) {
  resize(slot.key, [&](Cache& cache) {
    cache.size.on_record(slot, expiry_ms);
    if (!expiry_ms.has_value() || !cache.may_evict(*expiry_ms)) {
      cache.accesses.forget(slot.hash);
    } else if (ranks_by_access(cache.setting.share.policy)) {
      cache.accesses.touch(slot.hash);
    } else if (cache.setting.share.policy == EvictionPolicy::volatile_ttl) {
      const LiveRecord record{.value = slot.value, .expiry_ms = *expiry_ms, .type = slot.type};
      cache.search.first_expiry_ms =
          std::min(cache.search.first_expiry_ms, lifetime_of(record).due_ms);
    }
  });
}

void Caches::on_rows_created(const std::string& rows) {
  resize(rows, [&](Cache& cache) { cache.size.on_rows_created(rows); });
}

void Caches::on_rows_released(const std::string& rows) {
  resize(rows, [&](Cache& cache) { cache.size.on_rows_released(rows); });
}

void Caches::on_row(base::ByteView row, std::optional<std::size_t> value_bytes, bool is_new) {
  resize(row, [&](Cache& cache) { cache.size.on_row(row, value_bytes, is_new); });
}

}  // namespace ostraka::kv
