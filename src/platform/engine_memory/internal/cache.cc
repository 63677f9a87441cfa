#include "platform/engine_memory/internal/cache.h"

#include "base/hash.h"

#include <algorithm>
#include <utility>

namespace ostraka::engine_memory {
namespace {

// Each key counts as a disk block, so that even a short range takes several fetches.
constexpr std::size_t kBlockBytes = 4096;

std::uint64_t cache_key(port::Family family, base::ByteView key) {
  return base::hash64(key) + static_cast<std::uint64_t>(family);
}

engine_fetch::PooledCache::Reader reader_of(std::shared_ptr<State> shared) {
  return [state = std::move(shared)](const port::EngineMiss& miss, std::size_t read_ahead_bytes) {
    const std::scoped_lock lock(state->mutex);
    if (state->cache == nullptr || !state->check_read(state->readable_epoch()).has_value()) {
      return false;
    }
    state->cache->load(state->map, miss, read_ahead_bytes);
    return true;
  };
}

}  // namespace

Cache::Cache(const std::shared_ptr<State>& state, port::Executor& executor)
    : PooledCache(executor,
                  {.first = state->options.first_fetch_lane, .count = state->options.fetch_lanes},
                  reader_of(state)),
      model_(state->options.cache),
      prng_(model_.seed) {}

bool Cache::holds(port::Family family, base::ByteView key) const {
  return held_.contains(cache_key(family, key));
}

base::Status Cache::read(base::ByteView key, port::EngineMiss miss) {
  if (model_.evicts_one_in > 0 && prng_.chance(1, model_.evicts_one_in)) {
    held_.erase(cache_key(miss.family, key));
  }
  if (holds(miss.family, key)) {
    return {};
  }
  if (is_memory_only()) {
    return missed(std::move(miss));
  }
  count_blocking_read();
  add(miss.family, key);
  return {};
}

// Loads the keys of all snapshots, because the model does not distinguish versions.
void Cache::load(const VersionedMap& map, const port::EngineMiss& miss,
                 std::size_t read_ahead_bytes) {
  if (miss.kind == port::EngineMiss::Kind::key) {
    add(miss.family, miss.lower);
    return;
  }
  const bool is_forward = miss.kind == port::EngineMiss::Kind::forward;
  const auto& keys = map.map(miss.family);
  auto first = keys.lower_bound(miss.lower);
  auto end = miss.upper.empty() ? keys.end() : keys.lower_bound(std::max(miss.lower, miss.upper));
  for (std::size_t left = std::max<std::size_t>(read_ahead_bytes / kBlockBytes, 1);
       left > 0 && first != end; --left) {
    add(miss.family, is_forward ? (first++)->first : (--end)->first);
  }
  if (first == end) {
    add(miss.family, is_forward ? miss.upper : miss.lower);
  }
}

void Cache::add(port::Family family, base::ByteView key) {
  const std::uint64_t added = cache_key(family, key);
  if (!held_.insert(added).second) {
    return;
  }
  order_.push_back(added);
  if (order_.size() > model_.keys_max) {
    const std::uint64_t oldest = order_.front();
    order_.pop_front();
    if (oldest != added) {
      held_.erase(oldest);
    }
  }
}

}  // namespace ostraka::engine_memory
