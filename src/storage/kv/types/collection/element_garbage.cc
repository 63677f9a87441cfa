#include "storage/kv/types/collection/element_garbage.h"

#include "storage/kv/types/collection/collection.h"
#include "storage/versioned/key.h"
#include "storage/versioned/record.h"
#include "storage/versioned/terminated.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::kv {
namespace {

// Each collection costs a seek and two reads.
constexpr std::size_t kCollectionsPerStep = 32;
// Up to this many rows get point deletions; a range deletion slows later reads more.
constexpr std::size_t kSingleRemovals = 256;
// The pause between sweeps, in calls: at least about a minute on a leader, and proportional to the
// number of steps in the last sweep.
constexpr std::uint64_t kPauseMin = 600;
constexpr std::uint64_t kPausesPerStep = 16;
// A sweep of shared storage reads from the object store.
constexpr std::uint64_t kSharedStoragePauses = 60;

constexpr char kPartsEnd = '\xff';
// A pseudo-part whose row holds a timestamp by which the collection was orphaned.
constexpr char kOrphanedBy = '\xfe';

// True for old versions and change rows, which follow the elements in an unsharded keyspace.
bool is_after_elements(base::ByteView row) {
  return row.size() > versioned::kKeyPrefixBytes && row[versioned::kKeyPrefixBytes] > kElementRow;
}

// Returns the prefix of the row's collection, and decodes the position in it.
base::Result<base::ByteView> rows_of(base::ByteView row, std::string& position) {
  base::ByteView rest = row.substr(std::min(row.size(), versioned::kKeyPrefixBytes + 1));
  if (!versioned::take_terminated(rest, position) || rest.size() < versioned::kVersionBytes) {
    return base::fail(base::ErrorCode::corruption, "row of a collection");
  }
  return row.substr(0, row.size() - rest.size() + versioned::kVersionBytes);
}

}  // namespace

void ElementGarbageCollector::reset() {
  sweeping_ = false;
  pause_ = 0;
}

// Most shards have no row-encoded collection and need no further sweeps.
base::Result<bool> ElementGarbageCollector::has_rows() const {
  for (auto& [lower, upper] : state_.meta.extent.element_ranges()) {
    const auto it = state_.engine.iterate(
        {.family = kElementFamily, .lower = std::move(lower), .upper = std::move(upper)});
    it->seek_first();
    OSTRAKA_TRY(it->status());
    if (it->valid()) {
      return true;
    }
  }
  return false;
}

base::Result<bool> ElementGarbageCollector::is_due() {
  if (has_known() || sweeping_) {
    return true;
  }
  if (!state_.orphans.needs_sweep()) {
    return false;
  }
  if (pause_ > 0) {
    --pause_;
    return false;
  }
  OSTRAKA_ASSIGN(const bool any, has_rows());
  if (!any && state_.buffer.elements.is_idle()) {
    state_.orphans.begin_orphan_scan(state_.buffer.stored_index);
    state_.orphans.end_orphan_scan(false);
  }
  return any;
}

bool ElementGarbageCollector::has_known(std::size_t skipped) const {
  const auto& known = state_.orphans.known();
  return skipped < known.size() && known[skipped].orphaned_at <= state_.buffer.stored_index;
}

base::Result<bool> ElementGarbageCollector::collect(port::WriteBatch& batch) {
  auto& known = state_.orphans.known();
  std::size_t taken = 0;
  for (; taken < kCollectionsPerStep && has_known(taken); ++taken) {
    const std::string& rows = known[taken].rows;
    OSTRAKA_ASSIGN(const bool is_owned, has_owner(rows));
    if (!is_owned) {
      OSTRAKA_TRY(dispose(rows, batch));
    }
  }
  if (!sweeping_ && pause_ == 0 && state_.orphans.needs_sweep()) {
    state_.orphans.begin_orphan_scan(state_.buffer.stored_index);
    sweeping_ = true;
    from_.clear();
    found_any_ = false;
    steps_ = 0;
  }
  if (sweeping_ && taken < kCollectionsPerStep) {
    OSTRAKA_TRY(sweep(kCollectionsPerStep - taken, batch));
    ++steps_;
  }
  // Only now, because the batch of a step that fails is discarded.
  known.erase(known.begin(), known.begin() + static_cast<std::ptrdiff_t>(taken));
  return sweeping_ || has_known();
}

base::Status ElementGarbageCollector::sweep(std::size_t budget, port::WriteBatch& batch) {
  for (auto& [lower, upper] : state_.meta.extent.element_ranges()) {
    if (!upper.empty() && from_ >= upper) {
      continue;
    }
    const auto it = state_.engine.iterate(
        {.family = kElementFamily, .lower = std::max(lower, from_), .upper = upper});
    for (it->seek_first(); it->valid(); --budget) {
      if (budget == 0) {
        from_ = it->key();
        return {};
      }
      if (const base::ByteView row = it->key(); is_after_elements(row)) {
        std::string next;
        versioned::append_prefix_end(next, versioned::decode_key(row)->prefix);
        it->seek(next.empty() ? std::string(versioned::kKeyPrefixBytes + 1, '\xff') : next);
        continue;
      }
      found_any_ = true;
      OSTRAKA_ASSIGN(const base::ByteView found, rows_of(it->key(), position_));
      std::string rows(found);
      OSTRAKA_ASSIGN(const bool is_owned, has_owner(rows));
      if (!is_owned) {
        OSTRAKA_TRY(dispose(rows, batch));
      }
      rows.push_back(kPartsEnd);
      it->seek(rows);
    }
    OSTRAKA_TRY(it->status());
  }
  end_sweep();
  return {};
}

void ElementGarbageCollector::end_sweep() {
  sweeping_ = false;
  pause_ = std::max(kPauseMin, steps_ * kPausesPerStep) *
           (state_.shared != nullptr ? kSharedStoragePauses : 1);
  state_.orphans.end_orphan_scan(found_any_);
}

base::Result<bool> ElementGarbageCollector::has_owner(base::ByteView rows) {
  OSTRAKA_ASSIGN(const base::ByteView all, rows_of(rows, position_));
  const versioned::Version serial =
      versioned::read_version(all.data() + all.size() - versioned::kVersionBytes);
  std::string owner;
  const std::string owner_row = std::string(rows) + static_cast<char>(Part::owner);
  OSTRAKA_ASSIGN(const bool was_renamed, state_.engine.get(kElementFamily, owner_row, owner));
  const std::string key =
      std::string(rows.substr(0, versioned::kKeyPrefixBytes)) + (was_renamed ? owner : position_);
  OSTRAKA_ASSIGN(const bool present, state_.engine.get(port::Family::data, key, record_));
  if (!present) {
    return false;
  }
  OSTRAKA_ASSIGN(const versioned::Record record, versioned::decode_record(record_));
  if (record.header.type == 0 || !is_row_encoded(record.value)) {
    return false;
  }
  OSTRAKA_ASSIGN(const CollectionHeader root, decode_collection_header(record.value));
  return root.serial == serial && root.origin_position == position_;
}

// An old version may refer to the collection until the retention window starts after the timestamp
// at which the orphan was noticed.
base::Status ElementGarbageCollector::dispose(base::ByteView rows, port::WriteBatch& batch) {
  const MvccState& mvcc = state_.mvcc;
  if (!mvcc.is_retained()) {
    return remove(rows, batch);
  }
  const std::string mark = std::string(rows) + kOrphanedBy;
  OSTRAKA_ASSIGN(const bool is_marked, state_.engine.get(kElementFamily, mark, record_));
  if (is_marked && base::Reader(record_).i64() <= mvcc.since()) {
    return remove(rows, batch);
  }
  if (!is_marked) {
    record_.clear();
    base::Writer(record_).i64(mvcc.now());
    batch.put(kElementFamily, mark, record_);
  }
  state_.orphans.note_rows();
  state_.orphans.request_sweep(state_.buffer.stored_index);
  return {};
}

base::Status ElementGarbageCollector::remove(base::ByteView rows, port::WriteBatch& batch) {
  const std::string end = std::string(rows) + kPartsEnd;
  const auto it =
      state_.engine.iterate({.family = kElementFamily, .lower = std::string(rows), .upper = end});
  std::vector<std::string> single;
  for (it->seek_first(); it->valid(); it->next()) {
    if (single.size() == kSingleRemovals) {
      batch.remove_range(kElementFamily, rows, end);
      return {};
    }
    single.emplace_back(it->key());
  }
  OSTRAKA_TRY(it->status());
  for (const std::string& row : single) {
    batch.remove(kElementFamily, row);
  }
  return {};
}

}  // namespace ostraka::kv
