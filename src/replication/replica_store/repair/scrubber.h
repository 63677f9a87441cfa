// The scrubber slowly reads everything in the log and the engine, to find damage before a client or
// a restart does.
//
// One step per second reads Options::scrub_bytes_per_second. Steps are skipped while the engine is
// stalled or the log is busy, because they share the disk.
// Threads: one reactor; reads run as blocking jobs on the scrub lane and on the log's read lane.
#pragma once

#include "port/engine.h"
#include "port/executor.h"
#include "port/log_store.h"
#include "port/task/callback_guard.h"
#include "replication/replica_store/internal/context.h"

#include <cstdint>
#include <memory>
#include <vector>

namespace ostraka::store {

class Scrubber {
 public:
  explicit Scrubber(Context& context);
  ~Scrubber();

  void start();
  void stop();
  [[nodiscard]] const ScrubStatus& status() const { return status_; }

 private:
  void tick();
  [[nodiscard]] bool is_busy();
  void end_pass();
  // Returns false if no log is left to read.
  [[nodiscard]] bool read_log();
  void on_log_read(const base::Result<std::vector<port::LogEntry>>& read);
  void read_engine();
  void on_engine_read(const base::Result<port::VerifyProgress>& read);
  void count(std::uint64_t bytes);

  Context& context_;
  ScrubStatus status_;
  // The logs that this pass has not finished, and the next entry to read from the last of them.
  std::vector<model::ShardId> logs_;
  model::LogIndex next_entry_;
  // That log's end when its scan began. Following a growing log would never reach the engine.
  model::LogIndex last_entry_;
  port::EnginePosition next_key_;
  bool in_pass_ = false;
  base::Instant pass_began_;
  std::uint64_t log_bytes_ = 0;  // log bytes written, as of the last step
  std::unique_ptr<port::Timer> timer_;
  port::CallbackGuard guard_;
};

}  // namespace ostraka::store
