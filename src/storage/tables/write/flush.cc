// Reads the local rows on the reactor, a bounded amount per turn, and writes them on a pool thread.
#include "port/cold_read.h"
#include "port/task/wait.h"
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

base::Result<FlushedRows> read_rows(port::Engine& local, const JobStart& start,
                                    const std::string& from) {
  FlushedRows rows;
  std::size_t count = 0;
  std::size_t bytes = 0;
  std::string key;
  for (const KeyRange& range : start.ranges) {
    if (range.upper <= from) {
      continue;
    }
    const port::FamilyRange rest =
        family_range_of({.lower = std::max(range.lower, from), .upper = range.upper});
    const auto it = local.iterate(rest, start.local_rows.get());
    for (it->seek_first(); it->valid(); it->next()) {
      make_table_key(rest.family, it->key(), key);
      if (++count > kFlushStepRows || bytes >= kFlushStepBytes) {
        rows.next = key;
        return rows;
      }
      bytes += key.size() + it->value().size();
      OSTRAKA_ASSIGN(const LocalRow row, decode_local_row(it->value()));
      if (row.version > start.manifest->flushed_version &&
          (!row.is_tombstone || may_be_in_tables(*start.manifest, key))) {
        rows.add({.key = key, .value = row.value, .is_tombstone = row.is_tombstone});
      }
    }
    OSTRAKA_TRY(it->status());
  }
  return rows;
}

// Like read_rows(), but does not block the reactor on the disk.
port::Task<base::Result<FlushedRows>> fetch_rows(port::Engine* local, const JobStart* start,
                                                 std::string from) {
  port::ColdRead cold;
  while (true) {
    base::Result<FlushedRows> rows;
    const port::Completion<> fetched;
    if (cold.attempt(*local, [&] { rows = read_rows(*local, *start, from); }, fetched.callback())) {
      co_return rows;
    }
    co_await fetched;
  }
}

}  // namespace

port::Task<base::Result<JobResult>> flush(JobContext context, JobStart start) {
  co_await port::yield();
  const TableId first{
      .shard = start.shard, .sequence = start.manifest->sequence, .random = context.random};
  const auto writer =
      std::make_shared<RunWriter>(context.tables, context.location, first, start.ranges);
  Run run;
  std::string from;
  for (bool has_more = true; has_more; has_more = !from.empty()) {
    OSTRAKA_CO_ASSIGN(FlushedRows rows, co_await fetch_rows(&context.local, &start, from));
    from = rows.next;
    auto write = [writer, batch = std::move(rows), end = start.ranges.back().upper] {
      return batch.write_to(*writer, end);
    };
    OSTRAKA_CO_ASSIGN(run, co_await port::run_blocking(context.lane, std::move(write)));
  }
  JobResult result{.manifest = *start.manifest, .writer = writer};
  result.manifest.location = context.location;
  result.manifest.flushed_version = start.version;
  if (!run.empty()) {
    result.manifest.runs.insert(result.manifest.runs.begin(), std::move(run));
  }
  co_return result;
}

}  // namespace ostraka::tables
