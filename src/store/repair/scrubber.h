// Reads all that the log and the engine hold, slowly, so that damage is found before a client or a
// restart meets it.
//
// A step a second reads as much as Options::scrub_bytes_per_second says; steps are left out while
// the engine holds writes back or the log takes much, for the same disk serves those. Threads: one
// reactor; reading is a blocking job of a lane of its own, and of the log's.
#pragma once

#include "port/engine.h"
#include "port/executor.h"
#include "port/log_store.h"
#include "store/internal/context.h"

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
  // False: nothing of the log is left to read.
  [[nodiscard]] bool read_log();
  void on_log_read(const base::Result<std::vector<port::LogEntry>>& read);
  void read_engine();
  void on_engine_read(const base::Result<port::VerifyProgress>& read);
  void count(std::uint64_t bytes);

  Context& context_;
  ScrubStatus status_;
  // Of this pass: the logs that are not read to their end, and where the last of them goes on.
  std::vector<model::ShardId> logs_;
  model::LogIndex next_entry_;
  // Its end when the reading began. Following a log that grows would never reach the engine.
  model::LogIndex last_entry_;
  port::EnginePosition next_key_;
  bool in_pass_ = false;
  base::Instant pass_began_;
  std::uint64_t log_bytes_ = 0;  // written at the last look
  std::unique_ptr<port::Timer> timer_;
  std::shared_ptr<bool> alive_;
};

}  // namespace ostraka::store
