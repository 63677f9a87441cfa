// A job writes tables for a shard and returns the manifest that has them: a flush of the local
// rows, or one step of a compaction. It changes nothing itself; its owner commits the manifest.
//
// Each blocking call uploads about one table, so a job ends soon after it is destroyed.
// Threads: the reactor of `executor`. Destruction cancels the callback, and must precede that of
// the storage engine.
#pragma once

#include "base/result.h"
#include "port/engine.h"
#include "port/executor.h"
#include "storage/tables/manifest.h"
#include "storage/tables/table_cache.h"
#include "storage/tables/write/compaction_policy.h"
#include "storage/tables/write/run_writer.h"

#include <cstdint>
#include <functional>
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
};

struct JobContext {
  port::Executor& executor;
  unsigned lane = 0;
  port::Engine& local;
  std::shared_ptr<TableCache> tables;
  Location location;
  std::uint64_t random = 0;  // for the names of the tables
  // Errors: store_unavailable, object_damaged, and those of the storage engine.
  std::move_only_function<void(base::Result<JobResult>)> on_done;
};

class Job {
 public:
  Job() = default;
  Job(const Job&) = delete;
  Job& operator=(const Job&) = delete;
  virtual ~Job() = default;
  // Only for tables:commit_before_upload.
  [[nodiscard]] virtual std::shared_ptr<RunWriter> writer() const = 0;
};

// These two never call back synchronously.
[[nodiscard]] std::unique_ptr<Job> start_flush(JobContext context, JobStart start);
[[nodiscard]] std::unique_ptr<Job> start_compaction(JobContext context, JobStart start,
                                                    CompactionPlan plan);

}  // namespace ostraka::tables
