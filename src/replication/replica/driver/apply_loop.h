// Applies committed entries to the state machine in index order, a bounded amount per turn. It runs
// in a later turn than the one that sends messages, to stay off the latency path.
//
// Entries come from the log cache, or else from the log. The loop retries while the engine is busy,
// and waits while it is full or until a damaged engine is replaced. Any other error of the state
// machine stops the loop permanently.
//
// Apply cannot stop midway to wait for the disk, so a batch first waits until the data that it will
// read is in memory. A batch that involves other parts of the node, such as a split, is applied on
// the main reactor. While an entry needs an object store that fails, the loop waits and retries.
// Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "port/cold_read.h"
#include "port/executor.h"
#include "port/log_store.h"
#include "replication/replica/driver/deferred.h"
#include "replication/replica/driver/exclusive_step.h"
#include "replication/replica/log/log_cache.h"
#include "replication/replica/options.h"
#include "replication/replica/replica.h"
#include "storage/kv/state_machine.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

namespace ostraka::replica {

// Receives the apply loop's progress and errors.
class ApplyObserver {
 public:
  ApplyObserver() = default;
  ApplyObserver(const ApplyObserver&) = delete;
  ApplyObserver& operator=(const ApplyObserver&) = delete;
  virtual ~ApplyObserver() = default;
  // The state machine is now at `index`. Must not pause or destroy the loop.
  virtual void on_applied(model::LogIndex index) = 0;
  virtual void on_apply_failed(const base::Error& error) = 0;
  // The engine cannot write. Nothing is lost: apply continues once the engine has reopened and the
  // state is reloaded (pause(), resume()).
  virtual void on_apply_suspended(const base::Error& error) = 0;
  // The engine holds damaged data. Return false if no replica can replace it; apply then fails.
  [[nodiscard]] virtual bool on_apply_damaged(const base::Error& error) = 0;
};

class ApplyLoop {
 public:
  struct Environment {
    model::ShardId shard;
    port::Executor& executor;
    port::LogStore& log;
    const LogCache& cache;
    kv::StateMachine& state_machine;
    kv::ApplyListener& results;
    ApplyObserver& observer;
    Counters& counters;
    const Options& options;
    MainReactor* main_reactor;        // as in Parts
    port::EngineCache* engine_cache;  // null: nothing is ever fetched
  };
  explicit ApplyLoop(const Environment& environment);

  // Everything up to `index` is committed and durable here.
  void advance(model::LogIndex index);
  // Permanent, even if a run is already scheduled. May be called inside an apply.
  void stop() {
    stopped_ = true;
    cancel_batch();
  }
  // Nothing is applied between pause() and resume(), while the state is being replaced.
  void pause();
  void resume();
  // The reloaded state is ahead of what this loop has applied.
  void note_skipped() { has_skipped_ = true; }
  // An engine cannot reopen on a full disk, so its I/O errors are tolerated while the disk is full.
  void set_disk_full(bool full);
  // Stops applying for a diverged replica. Unlike pause() it outlasts reloads of the state.
  void hold(bool held);
  [[nodiscard]] bool held() const { return held_; }
  // The last attempt to apply the next entry failed at an object store.
  [[nodiscard]] bool lacks_table() const { return lacks_table_; }
  // Inside StateMachine::apply now.
  [[nodiscard]] bool applying() const { return applying_; }
  // A long entry has begun, and continues in a later turn.
  [[nodiscard]] bool is_inside_entry() const { return is_inside_entry_; }
  [[nodiscard]] bool paused() const { return paused_ || held_; }
  [[nodiscard]] const std::optional<base::Error>& error() const { return error_; }

 private:
  void run();
  void prefetch_and_apply();
  void cancel_batch();
  void apply_batch();
  [[nodiscard]] base::Status apply_entries();
  void fetch_missed_tables();
  void read_log(model::LogIndex first);
  void on_read(base::Result<std::vector<port::LogEntry>> entries);
  void on_refused(base::Error error);
  void fail(base::Error error);

  Environment env_;
  model::LogIndex target_;
  std::vector<port::LogEntry> batch_;
  port::ColdRead prefetch_;  // for batch_
  ExclusiveStep exclusive_;  // likewise
  // The blocks of tables that the next entry has missed although it was prefetched. The fetches
  // keep them in memory, so each attempt gets further.
  port::EngineMisses missed_;
  std::vector<std::unique_ptr<port::EngineFetch>> missed_fetches_;
  bool lacks_table_ = false;
  bool held_ = false;
  bool has_skipped_ = false;  // the observer does not know the reloaded state's index yet
  bool paused_ = false;
  bool stopped_ = false;
  bool applying_ = false;
  bool is_inside_entry_ = false;
  bool has_more_slices_ = false;  // that entry waits for nothing
  bool reading_ = false;
  bool suspended_ = false;
  bool disk_full_ = false;
  std::uint64_t read_epoch_ = 0;  // invalidates log reads that began before a pause
  std::optional<base::Error> error_;
  Deferred run_later_;
  std::unique_ptr<port::Timer> retry_;
  std::unique_ptr<port::Timer> give_up_;
  std::optional<base::Error> suspended_by_;  // becomes fatal unless it clears soon
  AliveToken guard_;
};

}  // namespace ostraka::replica
