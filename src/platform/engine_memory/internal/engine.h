// The memory engine's snapshots and iterators, and the class that open() returns.
#pragma once

#include "platform/engine_memory/engine_memory.h"
#include "platform/engine_memory/internal/cache.h"
#include "platform/engine_memory/internal/recovery.h"
#include "platform/engine_memory/internal/state.h"
#include "platform/engine_memory/internal/versioned_map.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::engine_memory {

class Snapshot final : public port::EngineSnapshot {
 public:
  explicit Snapshot(std::shared_ptr<State> state);
  ~Snapshot() override;
  [[nodiscard]] Sequence sequence() const { return sequence_; }
  [[nodiscard]] std::uint64_t epoch() const { return epoch_; }

 private:
  std::shared_ptr<State> state_;
  Sequence sequence_;
  std::uint64_t epoch_ = kNoEpoch;
};

class Iterator final : public port::EngineIterator {
 public:
  Iterator(std::shared_ptr<State> state, port::FamilyRange range,
           const port::EngineSnapshot* snapshot);
  ~Iterator() override;
  void seek(base::ByteView key) override;
  void seek_first() override;
  void seek_last() override;
  void next() override;
  void prev() override;
  [[nodiscard]] bool valid() const override { return value_ != nullptr && epoch_ == state_->epoch; }
  [[nodiscard]] base::ByteView key() const override;
  [[nodiscard]] base::ByteView value() const override;
  [[nodiscard]] base::Status status() const override;

 private:
  // Requires the mutex. False when the read fails, which ends the iteration.
  [[nodiscard]] bool begin_read();
  // Require the mutex. Move to the first visible key in the range from `at` on, or to the last
  // before `end`, or else become invalid.
  void settle_forward(VersionedMap::Map::const_iterator at);
  void settle_backward(VersionedMap::Map::const_iterator end);
  // Requires the mutex. Ends the iteration if the step's result is not in memory.
  void check_in_memory(port::EngineMiss::Kind direction);

  std::shared_ptr<State> state_;
  port::FamilyRange range_;
  Sequence sequence_;  // retained, so that the map nodes that the iterator uses stay
  std::uint64_t epoch_ = kNoEpoch;
  base::Status status_;
  VersionedMap::Map::const_iterator at_;
  ValuePtr value_;  // null = not on a key
};

class MemoryEngine final : public port::Engine {
 public:
  MemoryEngine(std::shared_ptr<State> state, port::Executor& executor);
  ~MemoryEngine() override;

  [[nodiscard]] std::unique_ptr<port::WriteBatch> new_batch() override;
  [[nodiscard]] base::Status write(port::WriteBatch& batch) override;
  [[nodiscard]] std::unique_ptr<port::EngineWrite> begin_write(port::WriteBatch& batch) override;
  [[nodiscard]] base::Result<bool> get(port::Family family, base::ByteView key, std::string& value,
                                       const port::EngineSnapshot* snapshot) override;
  [[nodiscard]] std::unique_ptr<port::EngineIterator> iterate(
      const port::FamilyRange& range, const port::EngineSnapshot* snapshot) override;
  [[nodiscard]] std::unique_ptr<port::EngineSnapshot> snapshot() override;
  [[nodiscard]] port::EngineCache* cache() override { return cache_.get(); }
  void flush(OnFlushed on_flushed) override;
  [[nodiscard]] base::Result<std::vector<port::TableFile>> export_ranges(
      const port::EngineSnapshot& snapshot, const std::vector<port::FamilyRange>& ranges,
      const std::string& folder) override;
  [[nodiscard]] base::Status ingest_replacing(const std::vector<port::FamilyRange>& ranges,
                                              const std::vector<port::TableFile>& tables,
                                              port::WriteBatch& extra) override;
  void replace_all(std::vector<port::FamilyRange> ranges, std::vector<port::TableFile> tables,
                   OnFlushed on_done) override;
  [[nodiscard]] base::Result<port::VerifyProgress> verify(const port::EnginePosition& from,
                                                          std::uint64_t bytes_max) override;
  [[nodiscard]] port::EngineStats stats() override;
  [[nodiscard]] std::uint64_t approximate_bytes(const port::FamilyRange& range) override;
  [[nodiscard]] std::uint64_t epoch() const override;

 private:
  std::shared_ptr<State> state_;
  port::Executor& executor_;
  Recovery recovery_;
  std::unique_ptr<Cache> cache_;  // null without a CacheModel
};

}  // namespace ostraka::engine_memory
