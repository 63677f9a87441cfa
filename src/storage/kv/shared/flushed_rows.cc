#include "storage/kv/shared/flushed_rows.h"

#include "storage/tables/local_row.h"

#include <algorithm>
#include <utility>

namespace ostraka::kv {
namespace {

// About 2 ms per step.
constexpr std::size_t kDropStepRows = 4096;
constexpr std::size_t kDropStepBytes = std::size_t{2} << 20;
// Up to this many rows get point deletions; a range deletion slows later reads more.
constexpr std::size_t kDroppedSinglyMax = 64;

struct ScannedRows {
  std::vector<std::string> flushed;
  std::vector<std::pair<std::string, std::string>> kept;

  // Scans would have to step over each point deletion until the engine compacts it. Most rows are
  // usually flushed, so it is cheaper to delete the range and write the others again.
  void drop_flushed(port::Family family, port::WriteBatch& batch) const {
    if (flushed.size() <= std::max(kDroppedSinglyMax, kept.size())) {
      for (const std::string& key : flushed) {
        batch.remove(family, key);
      }
      return;
    }
    batch.remove_range(family, flushed.front(), flushed.back() + '\0');
    for (const auto& [key, value] : kept) {
      if (key > flushed.front() && key < flushed.back()) {
        batch.put(family, key, value);
      }
    }
  }
};

}  // namespace

base::Result<DropStep> drop_rows_up_to(std::uint64_t version, port::Engine& local,
                                       const std::vector<tables::KeyRange>& ranges,
                                       const std::string& from) {
  DropStep step;
  const auto batch = local.new_batch();
  std::size_t count = 0;
  std::size_t bytes = 0;
  for (const tables::KeyRange& range : ranges) {
    if (range.upper <= from || step.next.has_value()) {
      continue;
    }
    const port::FamilyRange rest =
        tables::family_range_of({.lower = std::max(range.lower, from), .upper = range.upper});
    ScannedRows rows;
    const auto it = local.iterate(rest);
    for (it->seek_first(); it->valid(); it->next()) {
      if (++count > kDropStepRows || bytes >= kDropStepBytes) {
        tables::make_table_key(rest.family, it->key(), step.next.emplace());
        break;
      }
      const std::size_t row_bytes = it->key().size() + it->value().size();
      bytes += row_bytes;
      OSTRAKA_ASSIGN(const tables::LocalRow row, tables::decode_local_row(it->value()));
      if (row.version <= version) {
        rows.flushed.emplace_back(it->key());
      } else {
        rows.kept.emplace_back(it->key(), it->value());
        step.kept_bytes += row_bytes;
      }
    }
    OSTRAKA_TRY(it->status());
    rows.drop_flushed(rest.family, *batch);
  }
  OSTRAKA_TRY(batch->empty() ? base::Status() : local.write(*batch));
  return step;
}

}  // namespace ostraka::kv
