#include "storage/kv/change_log/page_reader.h"

#include "base/planted_bug.h"
#include "storage/kv/change_log/row_key.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

namespace ostraka::kv {
namespace {

using UnwrittenRow = ChangeLog::UnwrittenRow;

// The rows of one anchor, either from the engine or from those that it may not have yet.
class RowCursor {
 public:
  RowCursor(port::Engine& engine, const port::FamilyRange& range) : stored_(engine.iterate(range)) {
    stored_->seek_first();
  }
  RowCursor(const ChangeLog& log, const port::FamilyRange& range) {
    for (const UnwrittenRow& row : log.unwritten_rows()) {
      if (row.key >= range.lower && row.key < range.upper) {
        unwritten_.push_back(&row);
      }
    }
    // A resolved write intent may have an earlier timestamp than the rows before it.
    std::ranges::sort(unwritten_, std::ranges::greater(), &UnwrittenRow::key);
  }

  // Decodes the key of the current row. Returns false at the end.
  [[nodiscard]] base::Result<bool> load() {
    if (stored_ != nullptr ? !stored_->valid() : unwritten_.empty()) {
      OSTRAKA_TRY(stored_ != nullptr ? stored_->status() : base::Status());
      return false;
    }
    const base::ByteView key =
        stored_ != nullptr ? stored_->key() : base::ByteView(unwritten_.back()->key);
    OSTRAKA_ASSIGN(id_, decode_change_row_key(key));
    return true;
  }
  [[nodiscard]] const codec::ChangeRowId& id() const { return id_; }
  [[nodiscard]] base::ByteView value() const {
    return stored_ != nullptr ? stored_->value() : base::ByteView(unwritten_.back()->value);
  }
  void next() { stored_ != nullptr ? stored_->next() : unwritten_.pop_back(); }

 private:
  std::unique_ptr<port::EngineIterator> stored_;
  std::vector<const UnwrittenRow*> unwritten_;  // the current row is at the back
  codec::ChangeRowId id_;
};

// A heap of cursors, with the earliest row on top.
class RowMerger {
 public:
  [[nodiscard]] base::Status add(RowCursor cursor) {
    OSTRAKA_ASSIGN(const bool has_row, cursor.load());
    if (has_row) {
      cursors_.push_back(std::move(cursor));
      std::ranges::push_heap(cursors_, is_later);
    }
    return {};
  }
  [[nodiscard]] bool empty() const { return cursors_.empty(); }
  [[nodiscard]] const RowCursor& top() const { return cursors_.front(); }
  [[nodiscard]] base::Status next() {
    std::ranges::pop_heap(cursors_, is_later);
    RowCursor cursor = std::move(cursors_.back());
    cursors_.pop_back();
    cursor.next();
    return add(std::move(cursor));
  }

 private:
  static bool is_later(const RowCursor& a, const RowCursor& b) { return a.id() > b.id(); }

  std::vector<RowCursor> cursors_;
};

base::Status open_cursors(const ShardState& state, const codec::ReadChangesStep& step,
                          RowMerger& merger) {
  const auto [lower, upper] = state.meta.extent.clamp(step.position, step.end);
  if (step.until < step.after.timestamp || (!upper.empty() && lower >= upper)) {
    return {};
  }
  OSTRAKA_ASSIGN(std::vector<std::string> anchors,
                 find_anchors(state.engine, step.keyspace, lower, upper));
  if (planted(base::PlantedBug::kv_changes_lost_in_merge)) {
    anchors.resize(1);
  }
  for (const std::string& anchor : anchors) {
    const port::FamilyRange rows = change_rows_after(step.keyspace, anchor, step.after, step.until);
    OSTRAKA_TRY(merger.add(RowCursor(state.engine, rows)));
    if (anchor == lower) {  // no other anchor can be the shard's own
      OSTRAKA_TRY(merger.add(RowCursor(state.change_log, rows)));
    }
  }
  return {};
}

}  // namespace

base::Result<bool> read_change_rows(const ShardState& state, const codec::ReadChangesStep& step,
                                    std::string& rows) {
  RowMerger merger;
  OSTRAKA_TRY(open_cursors(state, step, merger));
  codec::ChangeRow row{.id = step.after};
  while (!merger.empty()) {
    if (merger.top().id() > row.id) {  // otherwise the row is both unwritten and in the engine
      if (!rows.empty() && rows.size() + merger.top().value().size() > step.page_bytes) {
        return true;
      }
      row.id = merger.top().id();
      OSTRAKA_ASSIGN(const codec::LogRowKind kind, decode_change_row(merger.top().value(), row));
      if (kind == step.rows) {
        codec::append_change_row(rows, row);
      }
    }
    OSTRAKA_TRY(merger.next());
  }
  return false;
}

}  // namespace ostraka::kv
