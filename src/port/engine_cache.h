// The part of a storage engine's data that is in memory, and the way to bring in more without
// blocking the reactor. Most code uses it through ColdRead (cold_read.h). Design: docs/design/0040.
//
// In memory-only mode, an Engine::get() or an iterator step that would wait for the disk fails with
// not_in_memory and records a miss. Such an iterator stays invalid. A fetch returns no data: it
// only fills the engine's caches, so it cannot make a later read stale.
//
// Threads: the engine's reactor.
#pragma once

#include "port/engine.h"
#include "port/executor.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::port {

// A read that needs the disk.
struct EngineMiss {
  enum class Kind : std::uint8_t {
    key,       // of the key `lower`
    forward,   // of [lower, upper), from its start
    backward,  // of [lower, upper), from its end
  };
  Kind kind = Kind::key;
  Family family = Family::data;
  std::string lower;
  std::string upper = {};  // empty: no upper bound
  // The engine's own reference to the snapshot that was read. Null: the current state.
  std::shared_ptr<const void> snapshot = {};
};
using EngineMisses = std::vector<EngineMiss>;

// The misses that one run records. Further reads fail too, and are recorded by the next run.
inline constexpr std::size_t kEngineMissesMax = 4096;

// A fetch in progress. Destruction cancels its callback, and is allowed after the engine's.
class EngineFetch {
 public:
  enum class Outcome : std::uint8_t {
    pending,
    fetched,
    failed,  // a blocking read of the same data reports the reason
  };
  EngineFetch() = default;
  EngineFetch(const EngineFetch&) = delete;
  EngineFetch& operator=(const EngineFetch&) = delete;
  virtual ~EngineFetch() = default;
  [[nodiscard]] virtual Outcome outcome() const = 0;
};

class EngineCache {
 public:
  EngineCache() = default;
  EngineCache(const EngineCache&) = delete;
  EngineCache& operator=(const EngineCache&) = delete;
  virtual ~EngineCache() = default;

  // Reads the data into memory, off the reactor; of a range about `read_ahead_bytes`. The data
  // stays there until newer data displaces it. Calls back on the reactor, never synchronously.
  // `misses` must not be empty.
  [[nodiscard]] virtual std::unique_ptr<EngineFetch> fetch(EngineMisses misses,
                                                           std::size_t read_ahead_bytes,
                                                           Closure on_done) = 0;
  // False while the engine has nothing on disk, so that no read can miss.
  [[nodiscard]] virtual bool may_miss() const = 0;

  [[nodiscard]] bool is_memory_only() const { return misses_ != nullptr; }
  [[nodiscard]] const EngineCacheCounters& counters() const { return counters_; }

  // Sets the mode for its lifetime, which must end within the reactor's turn. Scopes may nest.
  class Mode {
   public:
    // Memory-only, with the misses appended to `misses`. Null: blocking.
    Mode(EngineCache& cache, EngineMisses* misses)
        : cache_(cache), outer_(std::exchange(cache.misses_, misses)) {}
    Mode(const Mode&) = delete;
    Mode& operator=(const Mode&) = delete;
    ~Mode() { cache_.misses_ = outer_; }

   private:
    EngineCache& cache_;
    EngineMisses* outer_;
  };

 protected:
  // Requires is_memory_only().
  [[nodiscard]] EngineMisses& recorded_misses() const { return *misses_; }
  [[nodiscard]] EngineCacheCounters& mutable_counters() { return counters_; }

 private:
  EngineMisses* misses_ = nullptr;
  EngineCacheCounters counters_;
};

}  // namespace ostraka::port
