// A script's view of the shard, and the record of its effects.
//
// Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "port/script.h"
#include "replication/replica/scripts/suspending_dry_run.h"

#include <cstddef>
#include <optional>
#include <string>

namespace ostraka::replica {

class ScriptView final : public port::ScriptState {
 public:
  // `bytes_max` limits the commands that the script may issue. A key of another shard does not fail
  // the command; it ends the run on this shard.
  ScriptView(SuspendingDryRun& dry_run, base::WallTime log_time, std::size_t bytes_max)
      : dry_run_(dry_run), log_time_(log_time), bytes_max_(bytes_max) {}

  [[nodiscard]] base::Status execute(base::ByteView command, std::string& results) override;
  [[nodiscard]] base::WallTime log_time() const override { return log_time_; }
  [[nodiscard]] bool has_written() const override { return !effects_.empty(); }
  [[nodiscard]] bool is_waiting() const override { return dry_run_.is_suspended(); }

  // The writes that had, or may have had, an effect, as a codec list.
  [[nodiscard]] const std::string& effects() const { return effects_; }
  // Set if the last execute() failed. The script's result is then discarded.
  [[nodiscard]] const std::optional<base::Error>& error() const { return error_; }
  // With the error `conflict`: the key that a transaction has locked; unset if other shards are
  // needed.
  [[nodiscard]] const std::optional<std::string>& locked() const { return locked_; }
  // With the error `database_moves`, `read_only` or `loading`: the command that a fence rejected.
  // With `unsupported`: the command that a multi-leader shard rejected.
  [[nodiscard]] const std::string& fenced_command() const { return fenced_command_; }

 private:
  SuspendingDryRun& dry_run_;
  base::WallTime log_time_;
  std::size_t bytes_max_;
  std::optional<std::string> locked_;
  std::string fenced_command_;
  std::string effects_;
  std::optional<base::Error> error_;
};

}  // namespace ostraka::replica
