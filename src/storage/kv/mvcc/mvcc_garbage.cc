#include "storage/kv/mvcc/mvcc_garbage.h"

#include "storage/kv/change_log/row_key.h"
#include "storage/kv/mvcc/version_key.h"
#include "storage/versioned/key.h"

#include <algorithm>
#include <utility>

namespace ostraka::kv {
namespace {

// Under 1 ms per step. A seek costs as much as several iterator steps.
constexpr std::size_t kOldVersionsPerStep = 1024;
constexpr std::size_t kStepsOfSearch = 4;
// Up to this many versions of a key get point deletions; a range deletion slows later reads more.
constexpr std::size_t kOldVersionPointDeletesMax = 256;
constexpr codec::Timestamp kGcPassesPerWindow = 4;
constexpr codec::Timestamp kGcIntervalMin = 5000 * codec::kTimestampsPerMs;

}  // namespace

void MvccGarbageCollector::reset() {
  from_.reset();
  last_gc_threshold_ = 0;
  may_have_rows_ = true;
}

bool MvccGarbageCollector::is_due() {
  const MvccState& mvcc = state_.mvcc;
  may_have_rows_ =
      state_.buffer.old_versions.take_changed() || may_have_rows_ || mvcc.is_retained();
  if (!mvcc.is_retained()) {
    return std::exchange(may_have_rows_, false);
  }
  return mvcc.since() - last_gc_threshold_ >=
         std::max(kGcIntervalMin, (mvcc.now() - mvcc.since()) / kGcPassesPerWindow);
}

base::Result<bool> MvccGarbageCollector::collect(port::WriteBatch& batch) {
  if (state_.meta.extent.frozen() || (!from_.has_value() && !is_due())) {
    return false;
  }
  if (!from_.has_value()) {
    if (!state_.mvcc.is_retained() &&
        state_.buffer.old_versions.is_unwritten(state_.mvcc.now())) {  // the final old versions
      may_have_rows_ = true;
      OSTRAKA_TRY(state_.write());
      state_.buffer.old_versions.note_written();
      may_have_rows_ = false;
    }
    last_gc_threshold_ = state_.mvcc.since();
    from_.emplace();
  }
  spent_ = 0;
  for (const auto& [lower, upper] : state_.meta.extent.old_version_ranges()) {
    const auto it = state_.engine.iterate(
        {.family = kOldVersionFamily, .lower = std::max(lower, *from_), .upper = upper});
    for (it->seek_first(); it->valid(); spent_ += kStepsOfSearch) {
      if (spent_ >= kOldVersionsPerStep) {
        from_ = it->key();
        return true;
      }
      const std::string prefix(it->key().substr(0, versioned::kKeyPrefixBytes));
      if (const std::string first = prefix + static_cast<char>(OldVersionKind::record);
          it->key() < first) {
        it->seek(first);  // skips the elements of an unsharded keyspace
      } else if (is_change_row(it->key())) {
        it->seek(change_rows_end(it->key()));
      } else if (state_.mvcc.is_retained()) {
        OSTRAKA_TRY(remove_old(*it, batch));
      } else {
        remove_all(*it, upper, batch);
      }
    }
    OSTRAKA_TRY(it->status());
  }
  from_.reset();
  return false;
}

void MvccGarbageCollector::remove_all(port::EngineIterator& iter, base::ByteView upper,
                                      port::WriteBatch& batch) {
  std::string end =
      std::string(iter.key().substr(0, versioned::kKeyPrefixBytes)) + kOldVersionKindEnd;
  if (!upper.empty() && upper < end) {
    end = upper;
  }
  end = std::max(end, std::string(iter.key()) + '\0');
  batch.remove_range(kOldVersionFamily, iter.key(), end);
  iter.seek(end);
  spent_ += kStepsOfSearch;
}

// Uses the threshold from the start of the pass. After a crash, the log is replayed up to that
// point before any read is served.
base::Status MvccGarbageCollector::remove_old(port::EngineIterator& iter, port::WriteBatch& batch) {
  OSTRAKA_ASSIGN(const OldVersionKey first, decode_old_version_key(iter.key()));
  const std::string version_prefix(first.version_prefix);
  const std::string kept = old_versions_after(version_prefix, last_gc_threshold_);
  for (std::size_t i = 0; iter.valid() && iter.key() < kept; ++i, ++spent_) {
    if (i == kOldVersionPointDeletesMax) {
      batch.remove_range(kOldVersionFamily, iter.key(), kept);
      break;
    }
    batch.remove(kOldVersionFamily, iter.key());
    iter.next();
  }
  if (iter.valid() && iter.key().starts_with(version_prefix)) {
    iter.next();
  }
  if (iter.valid() && iter.key().starts_with(version_prefix)) {
    iter.seek(old_versions_end(version_prefix));
  }
  return {};
}

}  // namespace ostraka::kv
