// The part of a storage engine's data that is in memory, and the way to bring in more without
// blocking the reactor. Most code uses it through ColdRead (cold_read.h). Design: docs/design/0040.
//
// In memory-only mode, an Engine::get() or an iterator step that would wait for the disk fails with
// not_in_memory and records a miss. Such an iterator stays invalid. A fetch returns no data: it
// only fills the engine's caches, so it cannot make a later read stale.
//
// Threads: one reactor for fetches; the mode belongs to the thread.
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
    // Of a table in an object store. `snapshot` describes the block, and `lower` names it.
    table_block,
  };
  Kind kind = Kind::key;
  Family family = Family::data;
  std::string lower;
  std::string upper = {};  // empty: no upper bound
  // The engine's own reference to the snapshot that was read. Null: the current state.
  std::shared_ptr<const void> snapshot = {};
  bool is_pause = false;  // see EngineCache::pause()
};
using EngineMisses = std::vector<EngineMiss>;

// The misses that one run records. Further reads fail too, and are recorded by the next run.
inline constexpr std::size_t kEngineMissesMax = 4096;
// As much read-ahead as the caches allow. Only for misses of the kind `table_block`.
inline constexpr std::size_t kReadAheadUnlimited = SIZE_MAX;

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
  // Of the whole engine.
  [[nodiscard]] virtual EngineCacheCounters counters() const = 0;
  // The same cache for another reactor: its fetches run and call back there. Destroy it first.
  [[nodiscard]] virtual std::unique_ptr<EngineCache> for_reactor(Executor& executor) = 0;

  [[nodiscard]] static bool is_memory_only() { return misses_ != nullptr; }
  // Ends a long run as a miss of `next` would, so that the reactor does other work before the next
  // run. The caller must have saved its progress. Requires is_memory_only().
  static void pause(EngineMiss next) {
    next.is_pause = true;
    misses_->push_back(std::move(next));
  }

  // Sets the calling thread's mode for its lifetime, which must end within the reactor's callback.
  // Scopes may nest.
  class Mode {
   public:
    // Memory-only, with the misses appended to `misses`. Null: blocking.
    explicit Mode(EngineMisses* misses) : outer_(std::exchange(misses_, misses)) {}
    Mode(const Mode&) = delete;
    Mode& operator=(const Mode&) = delete;
    ~Mode() { misses_ = outer_; }

   private:
    EngineMisses* outer_;
  };

  // Where a read that needs an object store records its miss. Null: the read fails.
  [[nodiscard]] static EngineMisses* table_misses() {
    return misses_ != nullptr ? misses_ : table_misses_;
  }
  // A read never waits for an object store, even in blocking mode. Within this scope it records a
  // miss then too.
  class TableMissScope {
   public:
    explicit TableMissScope(EngineMisses* misses) : outer_(std::exchange(table_misses_, misses)) {}
    TableMissScope(const TableMissScope&) = delete;
    TableMissScope& operator=(const TableMissScope&) = delete;
    ~TableMissScope() { table_misses_ = outer_; }

   private:
    EngineMisses* outer_;
  };

 protected:
  // Requires is_memory_only().
  [[nodiscard]] static EngineMisses& recorded_misses() { return *misses_; }

 private:
  [[gnu::tls_model("initial-exec")]] inline static constinit thread_local EngineMisses* misses_ =
      nullptr;
  [[gnu::tls_model(
      "initial-exec")]] inline static constinit thread_local EngineMisses* table_misses_ = nullptr;
};

}  // namespace ostraka::port
