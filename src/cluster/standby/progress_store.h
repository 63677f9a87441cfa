// Reads and writes the progress record for one run of the standby agent.
//
// Every write is a compare-and-set, and open() is a write. Once a run has opened the store, no
// transaction of an earlier run can therefore commit. Writes are executed one at a time, in order.
// A write that has started is executed even if its task is cancelled. The next write is sent only
// after the caller of the previous one has continued.
//
// Threads: one reactor. open() and write() always wait, and their caller may then destroy the
// store.
#pragma once

#include "base/result.h"
#include "cluster/link/versioned_key.h"
#include "cluster/standby/progress.h"
#include "codec/command/operation.h"
#include "port/executor.h"
#include "port/task/task.h"
#include "port/task/task_group.h"
#include "port/task/wait.h"
#include "routing/router/router.h"
#include "routing/router/shard_client.h"

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>

namespace ostraka::standby {

class ProgressStore {
 public:
  // Is called when the write's turn has come, with a copy of the current record. It is not called
  // after the store has failed. It may outlive the caller, and must therefore own its captures.
  using Update = std::move_only_function<void(Progress&)>;

  ProgressStore(port::Executor& executor, router::Router& router);

  // Call once, before anything else.
  port::Task<base::Status> open();
  // As of the last successful write.
  [[nodiscard]] const Progress& progress() const { return progress_; }
  // Set once a write had an unknown outcome, or another run has written the record. The run must
  // then end, and all writes fail with this error.
  [[nodiscard]] const std::optional<base::Error>& failure() const { return failure_; }

  // Executes the encoded `command` in the same transaction; it may be a directory change
  // (cluster::change_command). Errors: stale_epoch (a check of `command` failed); history_diverged
  // (a shard refused its changes); too_large; those of the router. Unless failure() is set, the
  // caller may try again.
  port::Task<base::Status> write(Update update, std::string command = {});

 private:
  struct Write {
    Update update;
    std::string command;
    port::Completion<base::Status>::Callback done;
  };

  port::Task<base::Result<link::VersionedValue>> read_record();
  port::Task<base::Status> read_and_rewrite();
  void start_next_write();
  port::Task<base::Status> execute(Update update, std::string more);

  port::Executor& executor_;
  router::ShardClient client_;
  Progress progress_;
  std::int64_t version_ = 0;  // of the record's key
  std::deque<Write> writes_;  // the first is being executed
  std::optional<base::Error> failure_;
  port::TaskGroup tasks_{executor_};
};

// For a status request on any node: the command that reads the record, and its result.
[[nodiscard]] codec::CommandBuilder progress_read_command();
[[nodiscard]] base::Result<Progress> progress_of_results(base::ByteView results);

}  // namespace ostraka::standby
