// A job writes tables for a shard and returns the manifest that has them: a flush of the local
// rows, or one step of a compaction. It changes nothing itself; its owner commits the manifest.
//
// Each blocking call uploads about one table, so a job ends soon after it is cancelled.
// Threads: one reactor. A job must end or be cancelled before the storage engine is destroyed.
#pragma once

#include "base/result.h"
#include "port/engine.h"
#include "port/task/task.h"
#include "storage/tables/manifest.h"
#include "storage/tables/table_cache.h"
#include "storage/tables/write/compaction_policy.h"
#include "storage/tables/write/run_writer.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

namespace ostraka::tables {

// A shard's state at the log entry that began the job.
struct JobStart {
  model::ShardId shard = {};
  std::shared_ptr<const Manifest> manifest = {};
  std::unique_ptr<port::EngineSnapshot> local_rows = {};
  std::uint64_t version = 0;  // of the entry
  std::vector<KeyRange> ranges = {};
};

struct JobResult {
  Manifest manifest = {};
  std::optional<CompactionPlan> rest = {};  // of a compaction that has further steps
  std::shared_ptr<RunWriter> writer = {};   // only for tables:commit_before_upload
};

struct JobContext {
  unsigned lane = 0;
  port::Engine& local;
  std::shared_ptr<TableCache> tables;
  Location location;
  std::uint64_t random = 0;  // for the names of the tables
};

// Both always wait. Errors: store_unavailable, object_damaged, and those of the storage engine.
port::Task<base::Result<JobResult>> flush(JobContext context, JobStart start);
port::Task<base::Result<JobResult>> compact(JobContext context, JobStart start,
                                            CompactionPlan plan);

}  // namespace ostraka::tables
