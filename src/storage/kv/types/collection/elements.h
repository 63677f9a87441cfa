// The storage of row-encoded collections: one row per element in the family `history`, with
// buffered writes on top.
//
// A row's key begins with its collection's prefix (collection.h), so a collection is one range.
// Writes are layered like those of keys: `pending` over `leaving` over the engine. The layers are
// sorted, so a scan can start anywhere. The row cache sits above all three. Threads: the shard's
// reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "port/engine.h"
#include "storage/kv/mvcc/version_writer.h"
#include "storage/kv/types/collection/row_cache.h"
#include "storage/kv/types/collection/row_iterator.h"

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace ostraka::kv {

inline constexpr port::Family kElementFamily = port::Family::history;

// Keeps data that is derived from the applied rows.
class RowWatcher {
 public:
  RowWatcher() = default;
  RowWatcher(const RowWatcher&) = delete;
  RowWatcher& operator=(const RowWatcher&) = delete;
  virtual ~RowWatcher() = default;
  // Not called in a dry run.
  virtual void on_row_written(base::ByteView row, bool is_removed) = 0;
  // Any row may have changed, or memory is to be released.
  virtual void forget_rows() = 0;
};

// Counts the bytes of rows, for a size limit.
class RowMeter {
 public:
  RowMeter() = default;
  RowMeter(const RowMeter&) = delete;
  RowMeter& operator=(const RowMeter&) = delete;
  virtual ~RowMeter() = default;
  virtual void on_rows_created(const std::string& rows) = 0;
  // Called before the write. Without `value_bytes`, the row is removed.
  virtual void on_row(base::ByteView row, std::optional<std::size_t> value_bytes, bool is_new) = 0;
};

class Elements final : private RowSource {
 public:
  Elements(port::Engine& engine, OldVersionWriter& old_versions, std::size_t cache_bytes,
           base::Budget* budget)
      : engine_(engine), old_versions_(old_versions), cache_(*this, cache_bytes, budget) {}

  // Must be cleared when rows of live collections reach the engine by another path.
  [[nodiscard]] RowCache& cache() { return cache_; }

  // Returns false if the row does not exist. Errors: io_error, corruption.
  [[nodiscard]] base::Result<bool> get(base::ByteView row, std::string& value) const;
  enum class CacheFill : bool { no, yes };  // whether a scan fills the row cache
  // A write invalidates the iterator.
  [[nodiscard]] std::unique_ptr<RowIterator> iter(RowRange range,
                                                  CacheFill cache_fill = CacheFill::yes) const;
  // `is_new`: the caller knows that there is no such row.
  void put(base::ByteView row, base::ByteView value, bool is_new = false);
  void remove(base::ByteView row);
  // Writes tombstones at both ends of a new collection's row range, given by its prefix. Until
  // the next emit(), reads of that range skip the engine.
  void fence(const std::string& rows);
  // Called for every row that is put or removed. Usually empty.
  std::function<void(base::ByteView row)> on_write;
  RowWatcher* watcher = nullptr;  // may be null
  RowMeter* meter = nullptr;      // may be null

  // Memory of the buffered writes that are not in flight.
  [[nodiscard]] std::size_t bytes() const { return pending_bytes_; }
  // No writes are buffered.
  [[nodiscard]] bool is_idle() const { return pending_.empty() && leaving_.empty(); }
  // Adds the buffered writes that are not yet in the batch, in key order.
  void emit(port::WriteBatch& batch);
  // Marks the buffered writes as in flight until finish_write().
  void leave();
  void finish_write();
  // Call when the engine has the pending writes.
  void clear_pending();
  // clear() drops the buffered writes. While `is_cleared` is set, the engine's rows are ignored.
  void clear();
  void set_engine_cleared(bool is_cleared) { is_engine_cleared_ = is_cleared; }

  // The writes of a dry run. They form the top layer from begin_dry_run() to end_dry_run().
  class DryRunWrites;
  void begin_dry_run(DryRunWrites& tried);
  void end_dry_run(DryRunWrites& tried);
  // Whether the current dry run has written a row in [lower, upper).
  [[nodiscard]] bool has_dry_run_write(base::ByteView lower, base::ByteView upper) const;

 private:
  [[nodiscard]] std::unique_ptr<RowIterator> scan_applied(const RowRange& range) const override;
  [[nodiscard]] base::Result<bool> get_applied(base::ByteView row,
                                               std::string& value) const override;
  // Whether both rows belong to a collection of which the engine has no row yet.
  [[nodiscard]] bool is_unwritten(base::ByteView first, base::ByteView last) const;
  // The layer that takes writes.
  [[nodiscard]] RowWrites& top() { return dry_run_ != nullptr ? *dry_run_ : pending_; }
  // `found` is top().lower_bound(row).
  RowWrite& change(RowWrites::iterator found, base::ByteView row, base::ByteView value);
  void save_old_version(base::ByteView row, bool is_new);

  port::Engine& engine_;
  OldVersionWriter& old_versions_;
  mutable RowCache cache_;
  RowWrites pending_;
  RowWrites leaving_;
  std::set<std::string, std::less<>> new_collections_;  // the prefixes fenced since emit()
  mutable std::size_t scans_in_layers_ = 0;
  RowWrites* dry_run_ = nullptr;  // not applied, and bypasses the cache
  std::size_t pending_bytes_ = 0;
  bool is_engine_cleared_ = false;
};

class Elements::DryRunWrites {
 public:
  DryRunWrites() = default;
  DryRunWrites(const DryRunWrites&) = delete;
  DryRunWrites& operator=(const DryRunWrites&) = delete;
  ~DryRunWrites();

 private:
  friend class Elements;
  RowWrites writes_;
  std::size_t bytes_ = 0;
};

// The row prefixes of collections that no key refers to. Each is collected once the engine has the
// entry that orphaned it. A sweep over all collections finds the orphans that are missing here.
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
  // Call when a blind write may have orphaned a collection.
  void request_sweep(model::LogIndex index) {
    if (has_rows_) {
      needs_sweep_ = true;
      sweep_requested_at_ = index;
    }
  }
  // Call when a collection becomes row-encoded.
  void note_rows() {
    has_rows_ = true;
    has_new_rows_ = true;
  }
  [[nodiscard]] std::deque<Orphan>& known() { return known_; }
  [[nodiscard]] bool needs_sweep() const { return needs_sweep_; }
  // The sweep sees the engine's state, which includes the entries up to `stored`.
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
  // Assumes nothing about the engine's content.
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
  bool has_new_rows_ = false;  // since the last sweep began
  bool needs_sweep_ = true;
  model::LogIndex sweep_requested_at_;
};

}  // namespace ostraka::kv
