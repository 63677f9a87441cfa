#include "storage/kv/types/collection/elements.h"

#include "base/assert.h"
#include "storage/kv/apply/long_work.h"

#include <optional>

namespace ostraka::kv {
namespace {

// The overhead of a buffered row: one map node.
constexpr std::size_t kNodeBytes = 128;

// None if the layer has no write for the row.
std::optional<bool> find_in(const RowWrites& writes, base::ByteView row, std::string& value) {
  const auto found = writes.find(row);
  if (found == writes.end()) {
    return std::nullopt;
  }
  value.assign(found->second.value);
  return found->second.present;
}

// Counts each row as a step of long work.
class CountedRows final : public RowIterator {
 public:
  explicit CountedRows(std::unique_ptr<RowIterator> rows) : rows_(std::move(rows)) { count(); }

  [[nodiscard]] bool valid() const override { return !is_stopped_ && rows_->valid(); }
  void step() override {
    count();
    rows_->step();
  }
  [[nodiscard]] base::ByteView key() const override { return seen(rows_->key()); }
  [[nodiscard]] base::ByteView value() const override { return seen(rows_->value()); }
  [[nodiscard]] base::Status status() const override {
    return is_stopped_ ? LongWork::stopped() : rows_->status();
  }

 private:
  base::ByteView seen(base::ByteView bytes) const {
    seen_bytes_ = std::max(seen_bytes_, bytes.size());
    return bytes;
  }
  void count() {
    LongWork::count_bytes(std::exchange(seen_bytes_, 0));
    LongWork::step();
    is_stopped_ = LongWork::is_stopping();
  }

  std::unique_ptr<RowIterator> rows_;
  mutable std::size_t seen_bytes_ = 0;  // of the current row
  bool is_stopped_ = false;
};

// Freeing a million rows takes longer than a turn.
void clear_in_steps(RowWrites& writes) {
  constexpr std::size_t kClearedAtOnceMax = 65'536;
  while (writes.size() > kClearedAtOnceMax) {
    LongWork::step();
    writes.erase(writes.begin());
  }
  writes.clear();
}

}  // namespace

base::Result<bool> Elements::get(base::ByteView row, std::string& value) const {
  LongWork::step();
  if (LongWork::is_stopping()) [[unlikely]] {
    return LongWork::stopped();
  }
  if (const auto present = dry_run_ != nullptr ? find_in(*dry_run_, row, value) : std::nullopt) {
    return *present;
  }
  if (const RowCache::Known known = cache_.find(row, value); known != RowCache::Known::nothing) {
    return known == RowCache::Known::present;
  }
  base::Result<bool> found = get_applied(row, value);
  LongWork::count_bytes(value.size());
  return found;
}

base::Result<bool> Elements::get_applied(base::ByteView row, std::string& value) const {
  if (const auto present = find_in(pending_, row, value)) {
    return *present;
  }
  if (const auto present = find_in(leaving_, row, value)) {
    return *present;
  }
  if (is_engine_cleared_ || is_unwritten(row, row)) {
    return false;
  }
  return engine_.get(kElementFamily, row, value);
}

std::unique_ptr<RowIterator> Elements::iter(RowRange range, CacheFill cache_fill) const {
  OSTRAKA_ASSERT(!range.upper.empty(), "rows of one collection");
  if (dry_run_ == nullptr) {
    return std::make_unique<CountedRows>(
        cache_fill == CacheFill::yes ? cache_.iter(std::move(range)) : scan_applied(range));
  }
  return std::make_unique<CountedRows>(scan_layer(
      *dry_run_, range, cache_fill == CacheFill::yes ? cache_.iter(range) : scan_applied(range),
      scans_in_layers_));
}

std::unique_ptr<RowIterator> Elements::scan_applied(const RowRange& range) const {
  const bool skips_engine = is_engine_cleared_ || is_unwritten(range.lower, range.upper);
  auto rows =
      scan_engine(engine_, kElementFamily,
                  skips_engine ? RowRange{.lower = range.upper, .upper = range.upper} : range);
  rows = scan_layer(leaving_, range, std::move(rows), scans_in_layers_);
  return scan_layer(pending_, range, std::move(rows), scans_in_layers_);
}

// No prefetch can foresee these reads, because the entry itself chooses the prefix. No prefix
// begins with another.
bool Elements::is_unwritten(base::ByteView first, base::ByteView last) const {
  auto found = new_collections_.upper_bound(first);
  if (found == new_collections_.begin()) {
    return false;
  }
  --found;
  return first.starts_with(*found) && last.starts_with(*found);
}

RowWrite& Elements::change(RowWrites::iterator found, base::ByteView row, base::ByteView value) {
  if (found == top().end() || found->first != row) {
    found = top().emplace_hint(found, std::string(row), RowWrite());
    pending_bytes_ += row.size() + kNodeBytes;
  }
  RowWrite& write = found->second;
  pending_bytes_ += value.size() - write.value.size();
  write.value.assign(value);
  write.emitted = false;
  return write;
}

void Elements::save_old_version(base::ByteView row, bool is_new) {
  if (!old_versions_.wants_element(row)) {
    return;
  }
  std::string value;
  const base::Result<bool> present = is_new ? false : get(row, value);
  if (present.has_value()) {
    old_versions_.note_element(row, *present ? std::optional<base::ByteView>(value) : std::nullopt);
  } else {
    old_versions_.fail(present.error());
  }
}

void Elements::put(base::ByteView row, base::ByteView value, bool is_new) {
  LongWork::step();
  LongWork::count_bytes(row.size() + value.size());
  if (old_versions_.is_on()) [[unlikely]] {
    save_old_version(row, is_new);
  }
  if (on_write) [[unlikely]] {
    on_write(row);
  }
  if (meter != nullptr) [[unlikely]] {
    meter->on_row(row, value.size(), is_new);
  }
  if (watcher != nullptr && dry_run_ == nullptr) {
    watcher->on_row_written(row, /*is_removed=*/false);
  }
  const bool was_absent = (dry_run_ == nullptr && cache_.written(row, value)) || is_new;
  const std::size_t before = top().size();
  RowWrite& write = change(top().lower_bound(row), row, value);
  write.present = true;
  if (was_absent && top().size() > before) {
    write.may_exist_below = false;
  }
}

void Elements::remove(base::ByteView row) {
  LongWork::step();
  if (old_versions_.is_on()) [[unlikely]] {
    save_old_version(row, false);
  }
  if (on_write) [[unlikely]] {
    on_write(row);
  }
  if (meter != nullptr) [[unlikely]] {
    meter->on_row(row, std::nullopt, /*is_new=*/false);
  }
  if (watcher != nullptr && dry_run_ == nullptr) {
    watcher->on_row_written(row, /*is_removed=*/true);
  }
  if (dry_run_ == nullptr) {
    cache_.written(row, std::nullopt);
  }
  // A row that no lower layer has needs no tombstone.
  const auto found = top().lower_bound(row);
  if (found != top().end() && found->first == row && !found->second.may_exist_below &&
      scans_in_layers_ == 0) {
    pending_bytes_ -= row.size() + kNodeBytes + found->second.value.size();
    top().erase(found);
    return;
  }
  change(found, row, {}).present = false;
}

// In a flushed shard, the new collection lies among deleted rows. At the end of a scan, the engine
// would skip those rows until it meets a newer key; these two tombstones stop it.
void Elements::fence(const std::string& rows) {
  if (old_versions_.is_on()) [[unlikely]] {
    old_versions_.note_new_collection(rows);
  }
  if (dry_run_ == nullptr) {
    new_collections_.insert(rows);
  }
  remove(rows);
  remove(rows + '\xff');
  if (meter != nullptr) [[unlikely]] {
    meter->on_rows_created(rows);
  }
}

void Elements::emit(port::WriteBatch& batch) {
  new_collections_.clear();
  for (auto& [row, write] : pending_) {
    LongWork::step();
    if (write.emitted) {
      continue;
    }
    if (write.present) {
      LongWork::count_bytes(row.size() + write.value.size());
      batch.put(kElementFamily, row, write.value);
    } else {
      batch.remove(kElementFamily, row);
    }
    write.emitted = true;
    write.may_exist_below = true;
  }
}

void Elements::leave() {
  OSTRAKA_ASSERT(leaving_.empty(), "one write at a time");
  std::swap(pending_, leaving_);
  pending_bytes_ = 0;
}

void Elements::finish_write() { clear_in_steps(leaving_); }

Elements::DryRunWrites::~DryRunWrites() { clear_in_steps(writes_); }

void Elements::clear_pending() {
  clear_in_steps(pending_);
  pending_bytes_ = 0;
}

void Elements::clear() {
  if (watcher != nullptr) {
    watcher->forget_rows();
  }
  cache_.clear();
  new_collections_.clear();
  pending_.clear();
  pending_bytes_ = 0;
  leaving_.clear();
}

void Elements::begin_dry_run(DryRunWrites& tried) {
  dry_run_ = &tried.writes_;
  std::swap(pending_bytes_, tried.bytes_);
}

void Elements::end_dry_run(DryRunWrites& tried) {
  dry_run_ = nullptr;
  std::swap(pending_bytes_, tried.bytes_);
}

bool Elements::has_dry_run_write(base::ByteView lower, base::ByteView upper) const {
  if (dry_run_ == nullptr) {
    return false;
  }
  const auto first = dry_run_->lower_bound(lower);
  return first != dry_run_->end() && first->first < upper;
}

}  // namespace ostraka::kv
