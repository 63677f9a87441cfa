// The elements of large collections, each a row of the family `history`, with what apply has
// written and the engine has not yet taken on top.
//
// A row's key begins with the collection that it belongs to (collection.h), so that a collection is
// one range. Writes wait as those of keys do: `pending` over `leaving` over the engine, in order,
// so that a walk may begin anywhere. The cache lies over all three. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "kv/mvcc/version_writer.h"
#include "kv/types/collection/row_cache.h"
#include "kv/types/collection/row_iterator.h"
#include "model/ids.h"
#include "port/engine.h"

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace ostraka::kv {

inline constexpr port::Family kElementFamily = port::Family::history;

class Elements final : private RowSource {
 public:
  Elements(port::Engine& engine, OldVersionWriter& old_versions, std::size_t cache_bytes,
           base::Budget* budget)
      : engine_(engine), old_versions_(old_versions), cache_(*this, cache_bytes, budget) {}

  // To be cleared when the engine gets rows of living collections from anybody else.
  [[nodiscard]] RowCache& cache() { return cache_; }

  // False when there is none. Errors: io_error, corruption.
  [[nodiscard]] base::Result<bool> get(base::ByteView row, std::string& value) const;
  enum class CacheFill : bool { no, yes };  // in the cache
  // Writing ends it.
  [[nodiscard]] std::unique_ptr<RowIterator> iter(RowRange range,
                                                  CacheFill cache_fill = CacheFill::yes) const;
  // `is_new`: the caller knows that there is no such row.
  void put(base::ByteView row, base::ByteView value, bool is_new = false);
  void remove(base::ByteView row);
  // For a new collection, by what its rows begin with.
  void fence(const std::string& rows);
  // Told of every row that is put or removed; nearly always there is nobody.
  std::function<void(base::ByteView row)> on_write;

  // Memory of what waits and is not leaving.
  [[nodiscard]] std::size_t bytes() const { return pending_bytes_; }
  // Nothing waits.
  [[nodiscard]] bool is_idle() const { return pending_.empty() && leaving_.empty(); }
  // Everything that waits and is not in the batch yet, in order.
  void emit(port::WriteBatch& batch);
  // What waits is on its way to the engine, until finish_write().
  void leave();
  void finish_write() { leaving_.clear(); }
  // The engine has what waited.
  void clear_pending();
  // Forgets what waits. With `is_engine_cleared` nothing in the engine counts, until the same is
  // said with false.
  void clear();
  void set_engine_cleared(bool is_cleared) { is_engine_cleared_ = is_cleared; }

  // Writes of a trial. From begin_dry_run() to end_dry_run() they lie over all others.
  class DryRunWrites;
  void begin_dry_run(DryRunWrites& tried);
  void end_dry_run(DryRunWrites& tried);

 private:
  [[nodiscard]] std::unique_ptr<RowIterator> scan_applied(const RowRange& range) const override;
  [[nodiscard]] base::Result<bool> get_applied(base::ByteView row,
                                               std::string& value) const override;
  // Where writes go now.
  [[nodiscard]] RowWrites& top() { return dry_run_ != nullptr ? *dry_run_ : pending_; }
  // `found`: the first of top() that is not in front of the row.
  RowWrite& change(RowWrites::iterator found, base::ByteView row, base::ByteView value);
  void save_old_version(base::ByteView row, bool is_new);

  port::Engine& engine_;
  OldVersionWriter& old_versions_;
  mutable RowCache cache_;
  RowWrites pending_;
  RowWrites leaving_;
  mutable std::size_t scans_in_layers_ = 0;
  RowWrites* dry_run_ = nullptr;  // not applied, and no business of the cache
  std::size_t pending_bytes_ = 0;
  bool is_engine_cleared_ = false;
};

class Elements::DryRunWrites {
 private:
  friend class Elements;
  RowWrites writes_;
  std::size_t bytes_ = 0;
};

// Collections that no key has any more, by what their rows begin with: to be collected when the
// engine has the entry that left them behind. What is forgotten here, or was never known, is found
// by looking through all rows.
class Orphans {
 public:
  struct Orphan {
    std::string rows;
    model::LogIndex orphaned_at;
  };

  void add(std::string rows, model::LogIndex orphaned_at) {
    if (known_.size() < kKnownMax) {
      known_.push_back({.rows = std::move(rows), .orphaned_at = orphaned_at});
    } else {
      request_sweep(orphaned_at);
    }
  }
  // A key is overwritten unseen.
  void request_sweep(model::LogIndex index) {
    if (has_rows_) {
      needs_sweep_ = true;
      sweep_requested_at_ = index;
    }
  }
  // A collection is spread.
  void note_rows() {
    has_rows_ = true;
    has_new_rows_ = true;
  }
  [[nodiscard]] std::deque<Orphan>& known() { return known_; }
  // Whether a look through all rows is due.
  [[nodiscard]] bool needs_sweep() const { return needs_sweep_; }
  // It sees what the engine has, which is everything up to `stored`.
  void begin_orphan_scan(model::LogIndex stored) {
    needs_sweep_ = sweep_requested_at_ > stored;
    has_new_rows_ = false;
  }
  void end_orphan_scan(bool found_any) { has_rows_ = has_new_rows_ || found_any; }
  void swap(Orphans& other) noexcept {
    known_.swap(other.known_);
    std::swap(has_rows_, other.has_rows_);
    std::swap(has_new_rows_, other.has_new_rows_);
    std::swap(needs_sweep_, other.needs_sweep_);
    std::swap(sweep_requested_at_, other.sweep_requested_at_);
  }
  // Nothing is known of what the engine holds.
  void reset() {
    known_.clear();
    has_rows_ = true;
    needs_sweep_ = true;
    sweep_requested_at_ = {};
  }

 private:
  static constexpr std::size_t kKnownMax = 4096;

  std::deque<Orphan> known_;
  bool has_rows_ = true;
  bool has_new_rows_ = false;  // since the last look began
  bool needs_sweep_ = true;
  model::LogIndex sweep_requested_at_;
};

}  // namespace ostraka::kv
