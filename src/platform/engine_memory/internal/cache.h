// The CacheModel of the memory engine: decides which keys count as being in memory. A key gets
// there by a fetch or a blocking read, not by a write, and the oldest key is evicted first.
//
// Threads: every method of this class requires State::mutex.
#pragma once

#include "base/bytes.h"
#include "base/prng.h"
#include "base/result.h"
#include "platform/engine_fetch/pooled_cache.h"
#include "platform/engine_memory/internal/state.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <set>

namespace ostraka::engine_memory {

class Cache final : public engine_fetch::PooledCache {
 public:
  Cache(const std::shared_ptr<State>& state, port::Executor& executor);

  [[nodiscard]] bool may_miss() const override { return true; }
  [[nodiscard]] bool holds(port::Family family, base::ByteView key) const;
  // Accounts for a read of the key. Errors: not_in_memory, after recording `miss`.
  [[nodiscard]] base::Status read(base::ByteView key, port::EngineMiss miss);
  // Brings the miss into memory.
  void load(const VersionedMap& map, const port::EngineMiss& miss, std::size_t read_ahead_bytes);

 private:
  void add(port::Family family, base::ByteView key);

  const CacheModel model_;
  base::Prng prng_;
  std::set<std::uint64_t> held_;     // hashes of keys
  std::deque<std::uint64_t> order_;  // oldest first; includes keys that were evicted early
};

}  // namespace ostraka::engine_memory
