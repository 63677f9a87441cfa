// Reads and writes the progress record for one run of the standby agent.
//
// Every write is a compare-and-set, and open() is a write. Once a run has opened the store, no
// transaction of an earlier run can therefore commit. Writes are executed one at a time, in order.
//
// Threads: one reactor. Callbacks run in a later turn, and may destroy the store. Destruction runs
// no callbacks.
#pragma once

#include "base/result.h"
#include "cluster/standby/progress.h"
#include "codec/command/operation.h"
#include "port/executor.h"
#include "port/task/task.h"
#include "routing/router/callback_client.h"
#include "routing/router/router.h"

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::standby {

class ProgressStore {
 public:
  using OnDone = std::move_only_function<void(base::Status)>;
  // Is called when the write's turn has come, with a copy of the current record. It is not called
  // after the store has failed.
  using Update = std::move_only_function<void(Progress&)>;

  ProgressStore(port::Executor& executor, router::Router& router);

  // Call once, before anything else.
  port::Task<base::Status> open();
  void open(OnDone done);
  // As of the last successful write.
  [[nodiscard]] const Progress& progress() const { return progress_; }
  // Set once a write had an unknown outcome, or another run has written the record. The run must
  // then end, and all writes fail with this error.
  [[nodiscard]] const std::optional<base::Error>& failure() const { return failure_; }

  void write(Update update, OnDone done) { write(std::move(update), {}, std::move(done)); }
  // Executes the encoded `command` in the same transaction; it may be a directory change
  // (cluster::change_command). Errors: stale_epoch (a check of `command` failed); history_diverged
  // (a shard refused its changes); too_large; those of the router. Unless failure() is set, the
  // caller may try again.
  port::Task<base::Status> write(Update update, std::string command = {});
  void write(Update update, std::string command, OnDone done);

 private:
  struct Write {
    Update update;
    std::string command;
    OnDone done;
  };

  void read_record(OnDone done, unsigned attempts_left);
  void send_next();
  void on_results(Progress written, const base::Result<std::string>& results);
  void on_refused(const base::Error& error);
  void finish(base::Status status);

  port::Executor& executor_;
  router::CallbackClient client_;
  Progress progress_;
  std::int64_t version_ = 0;  // of the record's key
  std::deque<Write> writes_;
  bool is_writing_ = false;  // the first of writes_ is in flight
  std::optional<base::Error> failure_;
  std::unique_ptr<port::Timer> timer_;
};

// For a status request on any node: the command that reads the record, and its result.
[[nodiscard]] codec::CommandBuilder progress_read_command();
[[nodiscard]] base::Result<Progress> progress_of_results(base::ByteView results);

}  // namespace ostraka::standby
