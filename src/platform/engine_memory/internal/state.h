// The state of the memory engine. It is shared by the engine, its jobs, snapshots and iterators, so
// a job may outlive the engine.
#pragma once

#include "base/result.h"
#include "platform/engine_memory/engine_memory.h"
#include "platform/engine_memory/internal/versioned_map.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

namespace ostraka::engine_memory {

enum class Health : std::uint8_t {
  good,
  failing,    // a flush failed: reads work, writes and flushes are refused
  reopening,  // closed: everything is refused
};

// The epoch of a snapshot or iterator that was created while the engine was closed.
inline constexpr std::uint64_t kNoEpoch = 0;

class Cache;

struct State {
  State(port::FileSystem& files_in, Options options_in)
      : files(files_in), options(std::move(options_in)) {}

  // These three methods require the mutex. Returns the epoch for a new snapshot or iterator.
  [[nodiscard]] std::uint64_t readable_epoch() const;
  // Whether a handle of that epoch may read. Reads one byte of the image, so that a disk that fails
  // reads fails the engine's reads too.
  [[nodiscard]] base::Status check_read(std::uint64_t handle_epoch) const;
  // Whether a batch or job of that epoch may write.
  [[nodiscard]] base::Status check_write(std::uint64_t handle_epoch) const;

  port::FileSystem& files;
  const Options options;
  // Lock order: image_mutex, then mutex.
  std::mutex image_mutex;  // one image is written at a time
  std::mutex mutex;        // guards everything below
  VersionedMap map;
  Cache* cache = nullptr;             // null without a CacheModel, and once the engine is destroyed
  std::unique_ptr<port::File> image;  // null before the first flush
  std::uint64_t unflushed_bytes = 0;
  std::uint64_t image_bytes = 0;
  Sequence durable = 0;  // the image on disk is the state at this sequence number
  // Rises when the engine is reopened or everything is replaced. May be read without the mutex.
  std::atomic<std::uint64_t> epoch = 1;
  Health health = Health::good;
  base::Error failure = {};  // why the health is not good
  bool closed = false;       // the engine was destroyed: no more callbacks
};

// The name of the image inside Options::folder.
inline constexpr const char* kImageName = "image";

[[nodiscard]] std::string image_path(const State& state);
// Blocking. Replaces the contents of the map with the image on disk.
[[nodiscard]] base::Status load_image(State& state);
// The error of every handle of an earlier epoch.
[[nodiscard]] std::unexpected<base::Error> ended();

}  // namespace ostraka::engine_memory
