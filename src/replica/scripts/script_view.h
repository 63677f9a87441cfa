// What a script sees of the shard, and the record of what it does.
//
// Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "kv/dry_run.h"
#include "port/script.h"

#include <cstddef>
#include <optional>
#include <string>

namespace ostraka::replica {

class ScriptView final : public port::ScriptState {
 public:
  // `bytes_max`: of the commands that it may give. A key of another shard is no error
  // of a command, but the end of the run here.
  ScriptView(kv::DryRun& dry_run, base::WallTime log_time, std::size_t bytes_max)
      : dry_run_(dry_run), log_time_(log_time), bytes_max_(bytes_max) {}

  [[nodiscard]] base::Status execute(base::ByteView command, std::string& results) override;
  [[nodiscard]] base::WallTime log_time() const override { return log_time_; }
  [[nodiscard]] bool has_written() const override { return !effects_.empty(); }

  // The writes that had an effect, or may have: a codec list.
  [[nodiscard]] const std::string& effects() const { return effects_; }
  // What execute() gave last, if it was an error: the script's answer does not count.
  [[nodiscard]] const std::optional<base::Error>& error() const { return error_; }
  // With the error `conflict`: the key that a transaction has; none: it needs other shards.
  [[nodiscard]] const std::optional<std::string>& locked() const { return locked_; }
  // With the error `database_moves`: the command that a gate has turned away.
  [[nodiscard]] const std::string& barred() const { return barred_; }

 private:
  kv::DryRun& dry_run_;
  base::WallTime log_time_;
  std::size_t bytes_max_;
  std::optional<std::string> locked_;
  std::string barred_;
  std::string effects_;
  std::optional<base::Error> error_;
};

}  // namespace ostraka::replica
