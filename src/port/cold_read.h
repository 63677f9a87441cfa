// Runs code that reads a storage engine without letting it wait for the disk. If the code needs
// data that is not in memory, the data is fetched off the reactor and the owner runs the code
// again.
//
//   void Task::step() {
//     base::Status status;
//     if (cold_.attempt(engine_, [&] { status = read_page(); }, [this] { step(); })) {
//       finish(status);
//     }
//   }
//
// The code must be safe to repeat. Like any reader, it must not take a read error for "not found"
// or "end of range". It must not call out to other readers, because they would fail with
// not_in_memory too. The state may change between two attempts, so each attempt checks its own
// preconditions.
//
// Progress is guaranteed: the read-ahead for ranges grows with each attempt, and the code runs with
// blocking reads after a failed fetch or too many attempts. Those do not wait for an object store:
// its blocks are still fetched, until a fetch fails or they do not stay in the caches. The code's
// read then fails. Design: docs/design/0040.
//
// Threads: the cache's reactor. Destruction cancels the callback, and may follow the engine's.
#pragma once

#include "port/engine.h"
#include "port/engine_cache.h"
#include "port/executor.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

namespace ostraka::port {

class ColdRead {
 public:
  // Calls `run`, and returns true if its outcome counts. Otherwise the outcome must be discarded,
  // whatever it is, and `retry` is called later, never synchronously. `retry` may destroy this
  // object. An attempt replaces an earlier one that is still waiting.
  template <typename Run, typename Retry>
  [[nodiscard]] bool attempt(Engine& engine, Run&& run, Retry&& retry) {
    return attempt(engine.cache(), std::forward<Run>(run), std::forward<Retry>(retry));
  }
  // The same for any reactor, given its cache; null if the engine has none.
  template <typename Run, typename Retry>
  [[nodiscard]] bool attempt(EngineCache* cache, Run&& run, Retry&& retry) {
    if (cache == nullptr) {
      std::forward<Run>(run)();
      return true;
    }
    EngineMisses misses;
    {
      const bool blocks = fetch_ != nullptr && must_block();
      const EngineCache::Mode mode(blocks ? nullptr : &misses);
      std::optional<EngineCache::TableMissScope> tables;
      if (blocks) [[unlikely]] {
        tables.emplace(must_end() ? nullptr : &misses);
      }
      std::forward<Run>(run)();
    }
    if (misses.empty()) [[likely]] {
      cancel();
      return true;
    }
    fetch(*cache, std::move(misses), std::forward<Retry>(retry));
    return false;
  }

  // `retry` will not be called, and the next attempt is the first of a new read.
  void cancel() { fetch_.reset(); }
  // Whether `retry` is still to be called.
  [[nodiscard]] bool is_waiting() const {
    return fetch_ != nullptr && fetch_->outcome() == EngineFetch::Outcome::pending;
  }

 private:
  [[nodiscard]] bool must_block() const;
  [[nodiscard]] bool must_end() const;
  void fetch(EngineCache& cache, EngineMisses misses, Closure retry);

  std::unique_ptr<EngineFetch> fetch_;  // the latest; null before the first miss of a read
  std::uint64_t misses_hash_ = 0;       // of that fetch
  std::uint16_t fetches_ = 0;
  std::uint16_t pauses_ = 0;  // EngineCache::pause(); they do not count as fetches
  std::uint8_t range_fetches_ = 0;
  std::uint8_t repeats_ = 0;  // fetches of the same misses as in the fetch before
};

}  // namespace ostraka::port
