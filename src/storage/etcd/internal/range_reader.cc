#include "storage/etcd/internal/range_reader.h"

#include <utility>

namespace ostraka::etcd {
namespace {

// A historical read collects this much from each of its two scans before it resolves the keys,
// because resolving may need a scan, and scans cannot nest.
constexpr Budget kCandidatesPerScan = {.rows = 512, .bytes = std::uint64_t{256} << 10};

bool is_within(std::int64_t revision, std::int64_t min, std::int64_t max) {
  return (min == 0 || revision >= min) && (max == 0 || revision <= max);
}

}  // namespace

bool passes_filters(const RangeRequest& request, const Record& record) {
  return is_within(record.written.revision, request.min_mod_revision, request.max_mod_revision) &&
         is_within(record.create_revision, request.min_create_revision,
                   request.max_create_revision);
}

RangeReader::RangeReader(Context& context, std::optional<std::int64_t> past, Budget& budget,
                         Visit visit)
    : context_(context),
      past_(past),
      budget_(budget),
      visit_(std::move(visit)),
      log_(context.rows) {}

base::Result<std::string> RangeReader::read(KeyRange range) {
  if (budget_.is_spent()) {
    return std::string(range.key);
  }
  if (range.is_single()) {
    OSTRAKA_TRY(read_single(range.key));
    return std::string();
  }
  return past_.has_value() ? read_past(range) : read_present(range);
}

void RangeReader::emit(base::ByteView key, const Record& record) {
  const PendingDeletion* const deletion = context_.extension.deletion_of(key, record);
  if (deletion == nullptr || (past_.has_value() && *past_ < deletion->position.revision)) {
    is_stopped_ = !visit_(key, record);
  }
}

base::Status RangeReader::read_single(base::ByteView key) {
  Candidate candidate;
  std::string row;
  OSTRAKA_ASSIGN(const bool is_present, context_.rows.get(row_key(RowKind::value, key), row));
  if (is_present) {
    candidate.current_row = std::move(row);
  }
  if (past_.has_value() && context_.header.last_deletion > *past_) {
    OSTRAKA_ASSIGN(const std::optional<ChangePosition> deletion, log_.last_deletion(key));
    if (deletion.has_value() && deletion->revision > *past_) {
      candidate.deletion = deletion;
    }
  }
  return resolve(key, candidate);
}

base::Result<std::string> RangeReader::read_present(KeyRange range) {
  std::string next;
  const auto visit = [&](base::ByteView key, base::ByteView row) -> base::Result<bool> {
    if (must_stop()) {
      next = key;
      return false;
    }
    OSTRAKA_ASSIGN(const Record record, decode_record(row));
    budget_.spend(1, key.size() + record.value.size());
    emit(key, record);
    return true;
  };
  OSTRAKA_TRY(scan_keys(context_.rows, RowKind::value, range, visit));
  budget_.spend(kRowsPerScan, 0);
  return next;
}

base::Result<std::string> RangeReader::read_past(KeyRange range) {
  std::string next(range.key);
  do {
    Candidates candidates;
    std::uint64_t rows_passed = 0;
    OSTRAKA_ASSIGN(next, find_candidates({.key = next, .range_end = range.range_end}, candidates,
                                         rows_passed));
    for (const auto& [key, candidate] : candidates) {
      if (must_stop()) {
        return key;
      }
      OSTRAKA_TRY(resolve(key, candidate));
    }
    budget_.spend(rows_passed, 0);
  } while (!next.empty() && !must_stop());
  return next;
}

// The first scan bounds the second, so it must be the scan whose rows are denser here. The other
// could pass the storage engine's tombstones to the end of the range, again for each batch. A batch
// starts at a row of the scan that ended the previous batch, which shows the denser kind.
base::Result<std::string> RangeReader::find_candidates(KeyRange range, Candidates& candidates,
                                                       std::uint64_t& rows_passed) {
  if (context_.header.last_deletion <= *past_) {
    return find_current(range, candidates, rows_passed);
  }
  std::string row;
  OSTRAKA_ASSIGN(const bool starts_at_current,
                 context_.rows.get(row_key(RowKind::value, range.key), row));
  const auto find = [&](bool is_current) {
    return is_current ? find_current(range, candidates, rows_passed)
                      : find_deleted(range, candidates, rows_passed);
  };
  OSTRAKA_ASSIGN(std::string first_end, find(starts_at_current));
  if (!first_end.empty()) {
    // A scan takes at least one key, so this is never the key "\0", which would mean an open range.
    range.range_end = first_end;
  }
  OSTRAKA_ASSIGN(std::string second_end, find(!starts_at_current));
  if (second_end.empty()) {
    return first_end;
  }
  candidates.erase(candidates.lower_bound(second_end), candidates.end());
  return second_end;
}

base::Result<std::string> RangeReader::find_current(KeyRange range, Candidates& candidates,
                                                    std::uint64_t& rows_passed) {
  std::string end;
  Budget left = kCandidatesPerScan;
  const auto visit = [&](base::ByteView key, base::ByteView row) -> base::Result<bool> {
    if (left.is_spent()) {
      end = key;
      return false;
    }
    left.spend(1, key.size() + row.size());
    candidates.try_emplace(candidates.end(), std::string(key))->second.current_row = row;
    return true;
  };
  OSTRAKA_TRY(scan_keys(context_.rows, RowKind::value, range, visit));
  rows_passed += kRowsPerScan;
  return end;
}

base::Result<std::string> RangeReader::find_deleted(KeyRange range, Candidates& candidates,
                                                    std::uint64_t& rows_passed) {
  std::string end;
  Budget left = kCandidatesPerScan;
  OSTRAKA_TRY(log_.scan_deletions(range, [&](base::ByteView key, ChangePosition position) {
    if (left.is_spent()) {
      end = key;
      return false;
    }
    left.spend(1, key.size());
    if (position.revision > *past_) {
      candidates[std::string(key)].deletion = position;
    }
    return true;
  }));
  rows_passed += kRowsPerScan + (kCandidatesPerScan.rows - left.rows);
  return end;
}

base::Status RangeReader::resolve(base::ByteView key, const Candidate& candidate) {
  std::optional<Record> record;
  if (candidate.current_row.has_value()) {
    OSTRAKA_ASSIGN(record, decode_record(*candidate.current_row));
  }
  budget_.spend(1, key.size() + (record.has_value() ? record->value.size() : 0));
  const auto is_visible = [&] {
    return record.has_value() && (!past_.has_value() || record->written.revision <= *past_);
  };
  if (!is_visible()) {
    const bool was_absent = !candidate.deletion.has_value() &&
                            (!record.has_value() || record->create_revision > *past_);
    if (was_absent) {
      return {};
    }
    // Most keys have changed only once since, and then their last change has the record.
    OSTRAKA_ASSIGN(record,
                   record_before(record.has_value() ? record->written : *candidate.deletion));
  }
  if (!is_visible()) {
    budget_.spend(kRowsPerScan, 0);
    OSTRAKA_ASSIGN(const std::optional<ChangePosition> first, log_.first_replacement(key, *past_));
    if (!first.has_value()) {
      return corrupt_row("an old value is missing");
    }
    OSTRAKA_ASSIGN(record, record_before(*first));
  }
  if (is_visible()) {
    emit(key, *record);
  }
  return {};
}

base::Result<std::optional<Record>> RangeReader::record_before(ChangePosition position) {
  OSTRAKA_ASSIGN(const Change change, log_.read(position));
  budget_.spend(1, change.stored_bytes);
  if (!change.old_value.has_value()) {
    return std::nullopt;
  }
  return decode_record(*change.old_value);
}

}  // namespace ostraka::etcd
