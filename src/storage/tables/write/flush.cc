// Reads the local rows on the reactor, a bounded amount per turn, and writes them on a pool thread.
#include "port/cold_read.h"
#include "storage/tables/local_row.h"
#include "storage/tables/write/job.h"

#include <algorithm>
#include <string>
#include <utility>

namespace ostraka::tables {
namespace {

constexpr std::size_t kFlushStepRows = 2048;
constexpr std::size_t kFlushStepBytes = std::size_t{1} << 20;

struct FlushedRows {
  std::string encoded;
  std::string next;  // where the following step begins; empty: there is none

  void add(const Row& row) {
    base::Writer out(encoded);
    out.bytes(row.key);
    out.bytes(row.value);
    out.u8(row.is_tombstone ? 1 : 0);
  }

  // Returns the run after the last step.
  base::Result<Run> write_to(RunWriter& writer, base::ByteView end) const {
    for (base::Reader in(encoded); in.remaining() > 0;) {
      OSTRAKA_TRY(
          writer.add({.key = in.bytes(), .value = in.bytes(), .is_tombstone = in.u8() != 0}));
    }
    return next.empty() ? writer.finish(end) : Run();
  }
};

bool may_be_in_tables(const Manifest& manifest, base::ByteView key) {
  return std::ranges::any_of(manifest.runs, [key](const Run& run) {
    const auto ref = first_ending_after(run, key);
    return ref != run.end() && ref->keys.holds(key);
  });
}

class Flush final : public Job {
 public:
  Flush(JobContext context, JobStart start)
      : context_(std::move(context)),
        start_(std::move(start)),
        writer_(std::make_shared<RunWriter>(context_.tables, context_.location,
                                            TableId{.shard = start_.shard,
                                                    .sequence = start_.manifest->sequence,
                                                    .random = context_.random},
                                            start_.ranges)),
        first_step_(context_.executor.make_timer([this] { step(); })) {
    first_step_->arm(context_.executor.now());
  }

  [[nodiscard]] std::shared_ptr<RunWriter> writer() const override { return writer_; }

 private:
  base::Result<FlushedRows> read_rows() const {
    FlushedRows rows;
    std::size_t count = 0;
    std::size_t bytes = 0;
    std::string key;
    for (const KeyRange& range : start_.ranges) {
      if (range.upper <= from_) {
        continue;
      }
      const port::FamilyRange rest =
          family_range_of({.lower = std::max(range.lower, from_), .upper = range.upper});
      const auto it = context_.local.iterate(rest, start_.local_rows.get());
      for (it->seek_first(); it->valid(); it->next()) {
        make_table_key(rest.family, it->key(), key);
        if (++count > kFlushStepRows || bytes >= kFlushStepBytes) {
          rows.next = key;
          return rows;
        }
        bytes += key.size() + it->value().size();
        OSTRAKA_ASSIGN(const LocalRow row, decode_local_row(it->value()));
        if (row.version > start_.manifest->flushed_version &&
            (!row.is_tombstone || may_be_in_tables(*start_.manifest, key))) {
          rows.add({.key = key, .value = row.value, .is_tombstone = row.is_tombstone});
        }
      }
      OSTRAKA_TRY(it->status());
    }
    return rows;
  }

  void step() {
    base::Result<FlushedRows> rows;
    if (!cold_.attempt(context_.local, [&] { rows = read_rows(); }, [this] { step(); })) {
      return;
    }
    if (!rows.has_value()) {
      std::exchange(context_.on_done, nullptr)(std::unexpected(std::move(rows).error()));
      return;
    }
    from_ = rows->next;
    const auto written = std::make_shared<base::Result<Run>>();
    context_.executor.run_blocking(
        context_.lane,
        [writer = writer_, batch = *std::move(rows), end = start_.ranges.back().upper, written] {
          *written = batch.write_to(*writer, end);
        },
        [this, alive = std::weak_ptr(alive_), written] {
          if (!alive.expired()) {
            written->has_value() && !from_.empty() ? step() : finish(std::move(*written));
          }
        });
  }

  void finish(base::Result<Run> written) {
    std::exchange(context_.on_done, nullptr)(result_of(std::move(written)));
  }

  base::Result<JobResult> result_of(base::Result<Run> written) const {
    OSTRAKA_ASSIGN(Run run, std::move(written));
    JobResult result{.manifest = *start_.manifest};
    result.manifest.location = context_.location;
    result.manifest.flushed_version = start_.version;
    if (!run.empty()) {
      result.manifest.runs.insert(result.manifest.runs.begin(), std::move(run));
    }
    return result;
  }

  JobContext context_;
  const JobStart start_;
  const std::shared_ptr<RunWriter> writer_;
  std::string from_;
  port::ColdRead cold_;
  const std::unique_ptr<port::Timer> first_step_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace

std::unique_ptr<Job> start_flush(JobContext context, JobStart start) {
  return std::make_unique<Flush>(std::move(context), std::move(start));
}

}  // namespace ostraka::tables
