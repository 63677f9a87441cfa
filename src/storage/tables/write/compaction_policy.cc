#include "storage/tables/write/compaction_policy.h"

#include <algorithm>
#include <cstdint>
#include <set>

namespace ostraka::tables {
namespace {

// A table has a reference for each of the shard's six ranges, and more after range deletions.
constexpr std::size_t kRefsPerTableMax = 8;
constexpr std::size_t kRefsAlwaysAllowed = 64;

bool wastes_space(const Manifest& manifest) {
  std::uint64_t bytes = 0;
  std::uint64_t rows = 0;
  std::uint64_t tombstones = 0;
  std::size_t refs = 0;
  std::set<TableId> tables;
  for (const Run& run : manifest.runs) {
    for (const TableRef& ref : run) {
      bytes += ref.bytes;
      rows += ref.rows;
      tombstones += ref.tombstones;
      ++refs;
      tables.insert(ref.table);
    }
  }
  // With two runs of equal size, every shard would rewrite its first flush at once.
  return (manifest.runs.size() > 2 && bytes >= 2 * bytes_of(manifest.runs.back())) ||
         (tombstones > 0 && tombstones >= rows / 4) ||
         refs > kRefsAlwaysAllowed + (kRefsPerTableMax * tables.size());
}

}  // namespace

std::optional<CompactionPlan> plan_compaction(const Manifest& manifest, std::size_t runs_max) {
  const std::vector<Run>& runs = manifest.runs;
  if (!runs.empty() && wastes_space(manifest)) {
    return CompactionPlan{.merged_runs = runs.size()};
  }
  if (runs.size() <= runs_max) {
    return std::nullopt;
  }
  std::size_t count = 0;
  for (std::uint64_t bytes = 0;
       count < runs.size() && (count <= runs.size() - runs_max || bytes_of(runs[count]) <= bytes);
       ++count) {
    bytes += bytes_of(runs[count]);
  }
  return CompactionPlan{.older_runs = runs.size() - count, .merged_runs = count};
}

}  // namespace ostraka::tables
