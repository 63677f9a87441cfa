// Applies committed entries to the state machine, in index order, a bounded amount a turn, in later
// turns than the one that sends: off the latency path.
//
// Entries come from the log cache, else from the log. A busy engine is asked again, a full one
// waited for, and a damaged one until it is replaced; any other error of the state machine ends it
// for good. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "kv/state_machine.h"
#include "model/ids.h"
#include "port/executor.h"
#include "port/log_store.h"
#include "replica/driver/deferred.h"
#include "replica/log/log_cache.h"
#include "replica/options.h"
#include "replica/replica.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

namespace ostraka::replica {

// Told by the apply loop.
class ApplyObserver {
 public:
  ApplyObserver() = default;
  ApplyObserver(const ApplyObserver&) = delete;
  ApplyObserver& operator=(const ApplyObserver&) = delete;
  virtual ~ApplyObserver() = default;
  // The state machine is now at `index`. May pause or destroy nothing of the loop.
  virtual void on_applied(model::LogIndex index) = 0;
  virtual void on_apply_failed(const base::Error& error) = 0;
  // The engine has no room. Nothing is lost: apply goes on when the engine has been reopened and
  // the state was loaded again (pause(), resume()).
  virtual void on_apply_suspended(const base::Error& error) = 0;
  // The engine holds damaged data. False: nobody can replace it, so apply has failed.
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
  };
  explicit ApplyLoop(const Environment& environment);

  // Everything up to `index` is committed and durable here.
  void advance(model::LogIndex index);
  // For good, also if a run is already scheduled. May be called inside an apply.
  void stop() { stopped_ = true; }
  // No apply between pause() and resume(): the state is being replaced.
  void pause();
  void resume();
  // The state that was loaded is ahead of what was applied here.
  void note_skipped() { has_skipped_ = true; }
  // An engine cannot reopen on a full disk, so its I/O errors are tolerated for as long.
  void set_disk_full(bool full);
  // Stops applying for a diverged replica. Unlike pause() it outlasts reloads of the state.
  void hold(bool held);
  [[nodiscard]] bool held() const { return held_; }
  // Inside StateMachine::apply now.
  [[nodiscard]] bool applying() const { return applying_; }
  [[nodiscard]] bool paused() const { return paused_ || held_; }
  [[nodiscard]] const std::optional<base::Error>& error() const { return error_; }

 private:
  void run();
  void apply_batch();
  void read_log(model::LogIndex first);
  void on_read(base::Result<std::vector<port::LogEntry>> entries);
  void on_refused(base::Error error);
  void fail(base::Error error);

  Environment env_;
  model::LogIndex target_;
  std::vector<port::LogEntry> batch_;
  bool held_ = false;
  bool has_skipped_ = false;  // a hold has ended, and the observer does not know the new index yet
  bool paused_ = false;
  bool stopped_ = false;
  bool applying_ = false;
  bool reading_ = false;
  bool suspended_ = false;
  bool disk_full_ = false;
  std::uint64_t read_epoch_ = 0;  // a read from before a pause is of no use
  std::optional<base::Error> error_;
  Deferred run_later_;
  std::unique_ptr<port::Timer> retry_;
  std::unique_ptr<port::Timer> give_up_;
  std::optional<base::Error> suspended_by_;  // an error that has to pass soon
  AliveToken guard_;
};

}  // namespace ostraka::replica
