#include "sim/faults/corrupting_engine.h"

#include "base/hash.h"
#include "port/engine_cache.h"

#include <string>
#include <utility>
#include <vector>

namespace ostraka::sim::internal {
namespace {

constexpr const char* kDamage = "engine/image: half of the keys cannot be read";

bool is_damaged(EngineCorruption& rot, port::Family family, base::ByteView key) {
  if (!rot.keys.has_value() || family != port::Family::data || !rot.keys->contains(key)) {
    return false;
  }
  rot.found = true;
  return true;
}

class CorruptingIterator final : public port::EngineIterator {
 public:
  CorruptingIterator(std::unique_ptr<port::EngineIterator> iterator, port::Family family,
                     std::shared_ptr<EngineCorruption> rot)
      : iterator_(std::move(iterator)), family_(family), rot_(std::move(rot)) {}
  void seek(base::ByteView key) override { iterator_->seek(key); }
  void seek_first() override { iterator_->seek_first(); }
  void seek_last() override { iterator_->seek_last(); }
  void next() override { iterator_->next(); }
  void prev() override { iterator_->prev(); }
  [[nodiscard]] bool valid() const override { return iterator_->valid() && !stands_on_damage(); }
  [[nodiscard]] base::ByteView key() const override { return iterator_->key(); }
  [[nodiscard]] base::ByteView value() const override { return iterator_->value(); }
  [[nodiscard]] bool is_in_tombstone_run() const override {
    return iterator_->is_in_tombstone_run();
  }
  [[nodiscard]] base::Status status() const override {
    if (iterator_->valid() && stands_on_damage()) {
      return base::fail(base::ErrorCode::corruption, kDamage);
    }
    return iterator_->status();
  }

 private:
  [[nodiscard]] bool stands_on_damage() const {
    return is_damaged(*rot_, family_, iterator_->key());
  }

  std::unique_ptr<port::EngineIterator> iterator_;
  port::Family family_;
  std::shared_ptr<EngineCorruption> rot_;
};

class CorruptingEngine final : public port::Engine {
 public:
  CorruptingEngine(std::unique_ptr<port::Engine> engine, std::shared_ptr<EngineCorruption> rot)
      : engine_(std::move(engine)), rot_(std::move(rot)) {
    rot_->found = false;
  }

  std::unique_ptr<port::WriteBatch> new_batch() override { return engine_->new_batch(); }
  base::Status write(port::WriteBatch& batch) override { return engine_->write(batch); }
  std::unique_ptr<port::EngineWrite> begin_write(port::WriteBatch& batch) override {
    return engine_->begin_write(batch);
  }
  base::Result<bool> get(port::Family family, base::ByteView key, std::string& value,
                         const port::EngineSnapshot* snapshot) override {
    choose_damaged_keys();
    if (is_damaged(*rot_, family, key)) {
      return base::fail(base::ErrorCode::corruption, kDamage);
    }
    return engine_->get(family, key, value, snapshot);
  }
  std::unique_ptr<port::EngineIterator> iterate(const port::FamilyRange& range,
                                                const port::EngineSnapshot* snapshot) override {
    choose_damaged_keys();
    return std::make_unique<CorruptingIterator>(engine_->iterate(range, snapshot), range.family,
                                                rot_);
  }
  std::unique_ptr<port::EngineSnapshot> snapshot() override { return engine_->snapshot(); }
  port::EngineCache* cache() override { return engine_->cache(); }
  void flush(OnFlushed on_flushed) override { engine_->flush(std::move(on_flushed)); }
  base::Result<std::vector<port::TableFile>> export_ranges(
      const port::EngineSnapshot& snapshot, const std::vector<port::FamilyRange>& ranges,
      const std::string& folder) override {
    if (rot_->spoiled) {
      for (const port::FamilyRange& range : ranges) {
        const auto rows = iterate(range, &snapshot);
        for (rows->seek_first(); rows->valid();) {
          rows->next();
        }
        OSTRAKA_TRY(rows->status());
      }
    }
    return engine_->export_ranges(snapshot, ranges, folder);
  }
  base::Status ingest_replacing(const std::vector<port::FamilyRange>& ranges,
                                const std::vector<port::TableFile>& tables,
                                port::WriteBatch& extra) override {
    return engine_->ingest_replacing(ranges, tables, extra);
  }
  void replace_all(std::vector<port::FamilyRange> ranges, std::vector<port::TableFile> tables,
                   OnFlushed on_done) override {
    engine_->replace_all(std::move(ranges), std::move(tables),
                         [rot = rot_, done = std::move(on_done)](base::Status status) mutable {
                           if (status.has_value()) {
                             *rot = {};
                           }
                           done(std::move(status));
                         });
  }
  base::Result<port::VerifyProgress> verify(const port::EnginePosition& from,
                                            std::uint64_t bytes_max) override {
    if (rot_->spoiled) {
      rot_->found = true;
      return base::fail(base::ErrorCode::corruption, kDamage);
    }
    return engine_->verify(from, bytes_max);
  }
  port::EngineStats stats() override {
    port::EngineStats stats = engine_->stats();
    stats.damage = rot_->found ? kDamage : "";
    return stats;
  }
  std::uint64_t approximate_bytes(const port::FamilyRange& range) override {
    return engine_->approximate_bytes(range);
  }
  [[nodiscard]] std::uint64_t epoch() const override { return engine_->epoch(); }

 private:
  void choose_damaged_keys() {
    if (!rot_->spoiled || rot_->keys.has_value()) {
      return;
    }
    rot_->keys.emplace();
    const port::EngineCache::Mode blocking(nullptr);
    const auto rows = engine_->iterate({.family = port::Family::data, .lower = {}, .upper = {}});
    for (rows->seek_first(); rows->valid(); rows->next()) {
      if (base::hash64(rows->key()) % 2 == 0) {
        rot_->keys->emplace(rows->key());
      }
    }
  }

  std::unique_ptr<port::Engine> engine_;
  std::shared_ptr<EngineCorruption> rot_;
};

}  // namespace

std::unique_ptr<port::Engine> make_corrupting_engine(std::unique_ptr<port::Engine> engine,
                                                     std::shared_ptr<EngineCorruption> rot) {
  return std::make_unique<CorruptingEngine>(std::move(engine), std::move(rot));
}

}  // namespace ostraka::sim::internal
