// An engine wrapper for tests. Its background writes complete as late as possible: when their
// result is needed, or when they are dropped, as if a thread had just started them. Its flushes can
// be held, and its data can be damaged.
#pragma once

#include "base/result.h"
#include "port/engine.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace ostraka::store::testing {

class SlowEngine final : public port::Engine {
 public:
  explicit SlowEngine(std::unique_ptr<port::Engine> engine) : engine_(std::move(engine)) {}
  // Begun, but not yet in the engine.
  [[nodiscard]] int writes_under_way() const { return *under_way_; }
  // From now on, a flush waits for release_flush().
  void hold_flushes() { holds_ = true; }
  [[nodiscard]] std::size_t flushes_held() const { return held_.size(); }
  void stall(bool stalls) { stalls_ = stalls; }
  // Makes ingests fail with `error`; an empty value ends that.
  void refuse_tables(std::optional<base::ErrorCode> error) { refusal_ = error; }
  // As after an error: unflushed data counts as lost.
  void reopen() { ++reopened_; }
  // Makes every value unreadable until the engine is replaced. The next read detects it.
  void spoil() { damage_->there = true; }
  // Damages only these ranges.
  void spoil(std::vector<port::FamilyRange> ranges) {
    damage_->there = true;
    damage_->ranges = std::move(ranges);
  }
  [[nodiscard]] bool is_invalidated() const { return damage_->there; }
  void release_flush() {
    engine_->flush(std::move(held_.front()));
    held_.erase(held_.begin());
  }

  std::unique_ptr<port::WriteBatch> new_batch() override { return engine_->new_batch(); }
  base::Status write(port::WriteBatch& batch) override { return engine_->write(batch); }
  std::unique_ptr<port::EngineWrite> begin_write(port::WriteBatch& batch) override {
    return std::make_unique<SlowWrite>(*engine_, batch, under_way_);
  }
  base::Result<bool> get(port::Family family, base::ByteView key, std::string& value,
                         const port::EngineSnapshot* snapshot) override {
    if (family == port::Family::data &&
        is_invalidated(
            {.family = family, .lower = std::string(key), .upper = std::string(key) + '\0'})) {
      return find_damage();
    }
    return engine_->get(family, key, value, snapshot);
  }
  std::unique_ptr<port::EngineIterator> iterate(const port::FamilyRange& range,
                                                const port::EngineSnapshot* snapshot) override {
    return engine_->iterate(range, snapshot);
  }
  std::unique_ptr<port::EngineSnapshot> snapshot() override { return engine_->snapshot(); }
  void flush(OnFlushed on_flushed) override {
    if (holds_) {
      held_.push_back(std::move(on_flushed));
    } else {
      engine_->flush(std::move(on_flushed));
    }
  }
  base::Result<std::vector<port::TableFile>> export_ranges(
      const port::EngineSnapshot& snapshot, const std::vector<port::FamilyRange>& ranges,
      const std::string& folder) override {
    if (std::ranges::any_of(ranges, [this](const auto& range) { return is_invalidated(range); })) {
      return find_damage();
    }
    return engine_->export_ranges(snapshot, ranges, folder);
  }
  base::Status ingest_replacing(const std::vector<port::FamilyRange>& ranges,
                                const std::vector<port::TableFile>& tables,
                                port::WriteBatch& extra) override {
    return refusal_.has_value() ? base::fail(*refusal_)
                                : engine_->ingest_replacing(ranges, tables, extra);
  }
  void replace_all(std::vector<port::FamilyRange> ranges, std::vector<port::TableFile> tables,
                   OnFlushed on_done) override {
    engine_->replace_all(
        std::move(ranges), std::move(tables),
        [damage = damage_, done = std::move(on_done)](base::Status status) mutable {
          if (status.has_value()) {
            *damage = {};
          }
          done(std::move(status));
        });
  }
  base::Result<port::VerifyProgress> verify(const port::EnginePosition& from,
                                            std::uint64_t bytes_max) override {
    if (damage_->there) {
      return find_damage();
    }
    return engine_->verify(from, bytes_max);
  }
  std::uint64_t approximate_bytes(const port::FamilyRange& range) override {
    return engine_->approximate_bytes(range);
  }
  port::EngineStats stats() override {
    port::EngineStats stats = engine_->stats();
    stats.write_stalled = stats.write_stalled || stalls_;
    stats.damage = damage_->found ? kDamage : "";
    stats.epoch = epoch();
    return stats;
  }
  [[nodiscard]] std::uint64_t epoch() const override { return engine_->epoch() + reopened_; }

 private:
  class SlowWrite final : public port::EngineWrite {
   public:
    SlowWrite(port::Engine& engine, port::WriteBatch& batch, std::shared_ptr<int> under_way)
        : engine_(engine), batch_(batch), under_way_(std::move(under_way)) {
      ++*under_way_;
    }
    ~SlowWrite() override { std::ignore = finish(); }
    [[nodiscard]] bool done() const override { return ended_; }
    [[nodiscard]] base::Status finish() override {
      if (!ended_) {
        ended_ = true;
        --*under_way_;
        outcome_ = engine_.write(batch_);
      }
      return outcome_;
    }

   private:
    port::Engine& engine_;
    port::WriteBatch& batch_;
    std::shared_ptr<int> under_way_;
    bool ended_ = false;
    base::Status outcome_;
  };

  static constexpr const char* kDamage = "a damaged table";

  std::unique_ptr<port::Engine> engine_;
  struct Damage {
    std::vector<port::FamilyRange> ranges;  // empty: all
    bool there = false;
    bool found = false;
  };
  [[nodiscard]] bool is_invalidated(const port::FamilyRange& asked) const {
    return damage_->there &&
           (damage_->ranges.empty() ||
            std::ranges::any_of(damage_->ranges, [&asked](const port::FamilyRange& range) {
              return range.family == asked.family &&
                     (asked.upper.empty() || range.lower < asked.upper) &&
                     (range.upper.empty() || asked.lower < range.upper);
            }));
  }
  std::unexpected<base::Error> find_damage() {
    damage_->found = true;
    return base::fail(base::ErrorCode::corruption, kDamage);
  }

  std::shared_ptr<Damage> damage_ = std::make_shared<Damage>();
  std::shared_ptr<int> under_way_ = std::make_shared<int>(0);
  std::optional<base::ErrorCode> refusal_;
  bool holds_ = false;
  bool stalls_ = false;
  std::uint64_t reopened_ = 0;
  std::vector<OnFlushed> held_;
};

}  // namespace ostraka::store::testing
