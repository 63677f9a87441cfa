// Chooses the runs that a compaction merges. It is size-tiered, as RocksDB's universal compaction.
//
// - Space: all runs are merged when the newer ones are as large as the oldest, or when tombstones
//   or range deletions have made much of it useless. Tables are thus about twice the data at most.
// - Reads: above `runs_max` runs, the newest runs of similar size are merged.
//
// Threads: pure functions.
#pragma once

#include "storage/tables/manifest.h"

#include <cstddef>
#include <optional>
#include <string>

namespace ostraka::tables {

// Runs are counted from the oldest, because flushes add new runs between the steps.
struct CompactionPlan {
  std::size_t older_runs = 0;  // that are left alone
  std::size_t merged_runs = 0;
  std::string from = {};  // the earlier keys are done
  friend bool operator==(const CompactionPlan&, const CompactionPlan&) = default;
};

[[nodiscard]] std::optional<CompactionPlan> plan_compaction(const Manifest& manifest,
                                                            std::size_t runs_max);

}  // namespace ostraka::tables
