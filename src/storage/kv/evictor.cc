#include "storage/kv/evictor.h"

#include "storage/kv/cache/cache.h"
#include "storage/kv/cache/cache_operations.h"
#include "storage/kv/cache/victim_search.h"
#include "storage/kv/state/shard_state.h"

#include <algorithm>
#include <cstdint>
#include <optional>

namespace ostraka::kv {
namespace {

// Eviction continues to slightly below the limit, so that a full cache does not need a log entry
// for each write.
constexpr std::uint64_t kMarginDivisor = 100;
constexpr std::uint64_t kMarginBytesMax = std::uint64_t{256} << 10;

std::uint64_t bytes_to_free(const Cache& cache) {
  const std::uint64_t limit = cache.setting.share.bytes;
  return cache.size.bytes() - limit + std::min(limit / kMarginDivisor, kMarginBytesMax);
}

// Known without a search.
bool has_no_candidates(const Cache& cache) {
  const model::EvictionPolicy policy = cache.setting.share.policy;
  return policy == model::EvictionPolicy::noeviction ||
         (model::is_volatile(policy) && cache.size.is_measured() &&
          cache.size.keys_with_ttl() == 0);
}

}  // namespace

bool Evictor::has_limits() const { return state_.caches.is_on(); }

codec::CacheShardStatus Evictor::status_of(model::KeyspaceId keyspace) const {
  return cache_status_of(state_, keyspace);
}

// A frozen shard's keys may already belong to its neighbour.
base::Result<bool> Evictor::measure() {
  const auto& caches = state_.caches.all();
  const auto is_unmeasured = [](const auto& cache) { return !cache->size.is_measured(); };
  const auto first = std::ranges::find_if(caches, is_unmeasured);
  if (first == caches.end() || state_.meta.extent.frozen()) {
    return false;
  }
  OSTRAKA_TRY(state_.check_usable());
  OSTRAKA_TRY((*first)->size.measure());
  return std::ranges::any_of(caches, is_unmeasured);
}

bool Evictor::is_served(const Cache& cache) const {
  return state_.meta.extent.overlaps_keyspace(cache.keyspace) &&
         !state_.meta.extent.is_fenced(cache.keyspace) && state_.standby_fence.is_open() &&
         !state_.locks.shard_lock().has_value();
}

bool Evictor::needs_victims(const Cache& cache) const {
  return is_served(cache) && cache.is_over_limit() && !has_no_candidates(cache);
}

// A size that is still being measured is a lower bound, so it cannot end a refusal. An expiry index
// that is being rebuilt may lack the victims.
bool Evictor::should_be_full(const Cache& cache) const {
  if (!is_served(cache)) {
    return cache.setting.is_full;
  }
  if (!cache.is_over_limit()) {
    return cache.setting.is_full && !cache.size.is_measured();
  }
  return cache.setting.is_full || has_no_candidates(cache) ||
         (model::is_volatile(cache.setting.share.policy) && has_no_victims(cache) &&
          !state_.meta.unindexed.has_value());
}

// Without victims, waiting would not help: the delayed writes may be those that release the locks.
bool Evictor::is_behind() const {
  return std::ranges::any_of(state_.caches.all(), [this](const auto& cache) {
    if (should_be_full(*cache) != cache->proposed_full.value_or(cache->setting.is_full)) {
      return true;
    }
    return needs_victims(*cache) && !has_no_victims(*cache) &&
           cache->debt_bytes > cache->evicting_bytes &&
           cache->size.bytes() > cache->setting.share.bytes + cache->evicting_bytes;
  });
}

bool Evictor::has_work() const {
  return std::ranges::any_of(state_.caches.all(), [this](const auto& cache) {
    return should_be_full(*cache) != cache->setting.is_full ||
           (needs_victims(*cache) && !has_no_victims(*cache));
  });
}

void Evictor::end_command() {
  for (const auto& cache : state_.caches.all()) {
    cache->evicting_bytes = 0;
    cache->proposed_full.reset();
  }
}

base::Result<std::string> Evictor::next_command() {
  OSTRAKA_TRY(state_.check_usable());
  end_command();
  const std::optional<model::ShardBounds>& bounds = state_.meta.extent.bounds();
  codec::CommandBuilder command;
  for (const auto& cache : state_.caches.all()) {
    if (needs_victims(*cache)) {
      OSTRAKA_ASSIGN(cache->evicting_bytes,
                     VictimSearch(state_, *cache, command).run(bytes_to_free(*cache)));
    }
    if (const bool is_full = should_be_full(*cache); is_full != cache->setting.is_full) {
      const base::ByteView position = bounds.has_value() ? bounds->lower : base::ByteView();
      command.add(
          codec::SetCacheFullStep{cache->keyspace, position, cache->setting.version, is_full}
              .encode());
      cache->proposed_full = is_full;
    }
  }
  return command.operation_count() == 0 ? std::string() : command.take();
}

}  // namespace ostraka::kv
