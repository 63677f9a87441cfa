// The state of a replica whose rows move to tables in an object store. Design: docs/design/0054.
//
// Apply writes local rows. The leader runs jobs (storage/tables/write/job.h) between two log
// entries (manifest_step.h), and each replica then drops the local rows that the new tables have.
//
// Threads: the shard's reactor. Ownership: the StateMachine of a shard with shared storage has one.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "port/engine.h"
#include "storage/kv/manifest_step.h"
#include "storage/tables/layered_engine.h"
#include "storage/tables/table_fetcher.h"
#include "storage/tables/write/job.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv {

class ShardState;
struct NewShard;

struct BegunJob {
  tables::JobStart start;
  CommitJob commit;  // lacks only the manifest
};

class SharedStorage {
 public:
  // `fetcher` may be null, as for tables::LayeredEngine.
  SharedStorage(model::ShardId shard, port::Engine& local, tables::TableFetcher* fetcher);

  // --- For the component that runs the jobs. ---
  [[nodiscard]] const tables::Manifest& manifest() const { return *engine_.manifest(); }
  // Counts overwritten rows too, and is too low for a moment after a load or a flush.
  [[nodiscard]] std::uint64_t unflushed_bytes() const {
    return counted_bytes_ + engine_.written_bytes() - counted_at_;
  }
  // Also after an abandoned job, whose tables cannot be collected before another job begins.
  [[nodiscard]] bool needs_flush() const { return unflushed_bytes() > 0 || engine_.is_job_open(); }
  // take_job() returns a job once the BeginJob entry with this token is applied. 0: none.
  void expect_job(std::uint64_t token);
  [[nodiscard]] std::optional<BegunJob> take_job() { return std::exchange(job_, std::nullopt); }
  // Whether the next checkpoint will have manifest().
  [[nodiscard]] bool is_manifest_written() const;
  // The bytes per second that all clients together should write. 0: no limit. Not replicated.
  void set_write_rate(std::uint64_t rate) { write_rate_ = rate; }
  [[nodiscard]] std::uint64_t write_rate() const { return write_rate_; }

  // --- For the state machine. ---
  void attach(ShardState& state) { state_ = &state; }
  [[nodiscard]] tables::LayeredEngine& engine() { return engine_; }
  // Reads this shard's snapshots on the main reactor, and may outlive the shard.
  [[nodiscard]] std::unique_ptr<port::Engine> make_snapshot_reader() const;
  // Errors: io_error, corruption, format_unknown.
  [[nodiscard]] base::Status load();
  // Requires that all earlier entries are in the engine.
  void apply(const ManifestStep& step, model::LogIndex index);
  // After the bounds have changed. The child of a split or the successor in a recovery takes the
  // references to its own keys, and so shares tables.
  void hand_over(const NewShard& heir);
  void keep_own_tables();
  [[nodiscard]] base::Status absorb(model::ShardId right);
  // True only if no key has an expiry, which saves a split the scan that rebuilds the index.
  [[nodiscard]] bool has_empty_expiry_index() const;
  // Causes a flush for a change that writes no row.
  void note_change() { ++counted_bytes_; }
  // One bounded step. Returns true if more work remains. Errors: those of the engine.
  [[nodiscard]] base::Result<bool> drop_flushed_rows();

 private:
  void begin(const BeginJob& step, model::LogIndex index);
  void commit(const CommitJob& step);
  void adopt_index_position(const std::optional<std::string>& unindexed);
  void begin_dropping();
  [[nodiscard]] std::vector<tables::KeyRange> own_ranges() const;

  const model::ShardId shard_;
  tables::TableFetcher* const fetcher_;
  ShardState* state_ = nullptr;
  tables::LayeredEngine engine_;
  std::uint64_t expected_token_ = 0;
  std::optional<BegunJob> job_;
  std::optional<std::string> drop_from_;  // a table key; none: no row is left to drop
  std::uint64_t counted_bytes_ = 0;       // of the rows that drop_flushed_rows() has kept
  std::uint64_t counted_at_ = 0;          // the engine's written bytes when it began
  std::uint64_t write_rate_ = 0;
};

}  // namespace ostraka::kv
