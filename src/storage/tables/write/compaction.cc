// Merges runs from a key on, until a step's worth of tables is written. The output replaces that
// key range in the oldest merged run, and the range is cut out of the newer ones.
#include "base/assert.h"
#include "port/task/wait.h"
#include "storage/tables/read/cursor.h"
#include "storage/tables/read/run_cursor.h"
#include "storage/tables/write/job.h"

#include <algorithm>
#include <string>
#include <utility>

namespace ostraka::tables {
namespace {

std::vector<KeyRange> ranges_from(std::vector<KeyRange> ranges, const std::string& from) {
  for (KeyRange& range : ranges) {
    range.lower = std::max(range.lower, from);
  }
  std::erase_if(ranges, [](const KeyRange& range) { return range.is_empty(); });
  return ranges;
}

// The state of the blocking calls, which may outlive the job.
class RunMerge {
 public:
  RunMerge(const JobContext& context, const JobStart& start, CompactionPlan plan)
      : writer_(std::make_shared<RunWriter>(context.tables, context.location,
                                            TableId{.shard = start.shard,
                                                    .sequence = start.manifest->sequence,
                                                    .random = context.random},
                                            ranges_from(start.ranges, plan.from))),
        tables_(context.tables),
        manifest_(start.manifest),
        plan_(std::move(plan)),
        range_{.lower = plan_.from, .upper = start.ranges.back().upper},
        rows_(sources()) {}

  // Returns the result after the last table of the step.
  base::Result<std::optional<JobResult>> write_table() {
    if (!std::exchange(has_started_, true)) {
      OSTRAKA_TRY(rows_.seek(range_.lower));
    }
    const std::uint64_t uploaded = writer_->uploaded_bytes();
    while (rows_.row().has_value() && writer_->uploaded_bytes() == uploaded) {
      const Row& row = *rows_.row();
      if (merged_bytes_ >= tables_->options().compaction_step_bytes) {
        return finish(std::string(shortest_separator(last_key_, row.key)));
      }
      if (!row.is_tombstone || plan_.older_runs > 0) {
        OSTRAKA_TRY(writer_->add(row));
      }
      merged_bytes_ += row.key.size() + row.value.size();
      last_key_ = row.key;
      OSTRAKA_TRY(rows_.next());
    }
    return rows_.row().has_value() ? std::optional<JobResult>() : finish(range_.upper);
  }

 private:
  [[nodiscard]] std::size_t end_run() const { return manifest_->runs.size() - plan_.older_runs; }
  [[nodiscard]] std::size_t first_run() const { return end_run() - plan_.merged_runs; }

  [[nodiscard]] std::vector<std::unique_ptr<Cursor>> sources() const {
    OSTRAKA_ASSERT(
        plan_.merged_runs > 0 && plan_.older_runs + plan_.merged_runs <= manifest_->runs.size(),
        "the manifest has the planned runs");
    std::vector<std::unique_ptr<Cursor>> all;
    for (std::size_t i = first_run(); i < end_run(); ++i) {
      all.push_back(std::make_unique<RunCursor>(*tables_, manifest_->location, manifest_->runs[i],
                                                range_, ReadPath::once));
    }
    return all;
  }

  base::Result<std::optional<JobResult>> finish(const std::string& end) {
    OSTRAKA_ASSIGN(const Run written, writer_->finish(end));
    JobResult result{.manifest = *manifest_, .writer = writer_};
    for (std::size_t i = first_run(); i < end_run(); ++i) {
      remove_range(result.manifest.runs[i], {.lower = range_.lower, .upper = end});
    }
    insert(result.manifest.runs[end_run() - 1], written);
    if (end != range_.upper) {
      result.rest = plan_;
      result.rest->from = end;
    } else {
      std::erase_if(result.manifest.runs, [](const Run& run) { return run.empty(); });
    }
    return result;
  }

  const std::shared_ptr<RunWriter> writer_;
  const std::shared_ptr<TableCache> tables_;
  const std::shared_ptr<const Manifest> manifest_;
  const CompactionPlan plan_;
  const KeyRange range_;
  MergingCursor rows_;
  bool has_started_ = false;
  std::uint64_t merged_bytes_ = 0;
  std::string last_key_;
};

}  // namespace

port::Task<base::Result<JobResult>> compact(JobContext context, JobStart start,
                                            CompactionPlan plan) {
  start.local_rows.reset();
  const auto merge = std::make_shared<RunMerge>(context, start, std::move(plan));
  const auto write_table = [merge] { return merge->write_table(); };
  std::optional<JobResult> result;
  while (!result.has_value()) {
    OSTRAKA_CO_ASSIGN(result, co_await port::run_blocking(context.lane, write_table));
  }
  co_return *std::move(result);
}

}  // namespace ostraka::tables
