// The interfaces for running scripts with effects replication. The leader runs a script once,
// against the state to which its log entry will be applied. The entry holds the script's writes and
// its reply, not the script. So followers need no interpreter, and scripts need not be
// deterministic.
//
// Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"

#include <memory>
#include <string>

namespace ostraka::port {

// A script's view of the shard: all earlier log entries plus its own writes. Other readers see
// those writes only after the entry is applied.
class ScriptState {
 public:
  ScriptState() = default;
  ScriptState(const ScriptState&) = delete;
  ScriptState& operator=(const ScriptState&) = delete;
  virtual ~ScriptState() = default;
  // Executes an encoded read or write command (codec::CommandBuilder) and appends its results
  // (codec::ResultWriter). The failure of an operation is a result. Errors: io_error, malformed,
  // and too_large if the script's writes exceed the size of an entry. After an error the script
  // must end.
  [[nodiscard]] virtual base::Status execute(base::ByteView command, std::string& results) = 0;
  // The log time of the entry. It is constant during the script.
  [[nodiscard]] virtual base::WallTime log_time() const = 0;
  // Whether execute() has accepted a write. From then on the script must run to completion.
  [[nodiscard]] virtual bool has_written() const = 0;

  // Whether this is a transaction's view of all shards, in which only named keys are accessible.
  [[nodiscard]] virtual bool is_cross_shard() const { return false; }
  // Cross-shard commands, and commands that need the disk, are asynchronous. True means that
  // execute() appended nothing and the run must pause. When the run is advanced again, it repeats
  // the command.
  [[nodiscard]] virtual bool is_waiting() const { return false; }
};

// A running script. Destroying it before it ends discards all of its effects.
class ScriptRun {
 public:
  ScriptRun() = default;
  ScriptRun(const ScriptRun&) = delete;
  ScriptRun& operator=(const ScriptRun&) = delete;
  virtual ~ScriptRun() = default;
  // Runs for about a millisecond; true when the script has ended.
  [[nodiscard]] virtual bool advance() = 0;
  // The script's opaque reply, available after it ends. The client receives the reply when the
  // entry is applied.
  [[nodiscard]] virtual std::string take_answer() = 0;
};

// Starts scripts. A gateway implements it, because only a gateway understands their encoding.
class ScriptRunner {
 public:
  ScriptRunner() = default;
  ScriptRunner(const ScriptRunner&) = delete;
  ScriptRunner& operator=(const ScriptRunner&) = delete;
  virtual ~ScriptRunner() = default;
  // `script` and `keyspace` come from a codec::OpCode::run_script operation. `state` must outlive
  // the run. Never fails: a script that cannot start yields a run whose reply is an error.
  [[nodiscard]] virtual std::unique_ptr<ScriptRun> begin(model::KeyspaceId keyspace,
                                                         base::ByteView script,
                                                         ScriptState& state) = 0;
  // A heuristic for whether the script uses other keyspaces. It can return false for a script that
  // does.
  [[nodiscard]] virtual bool names_other_keyspaces(base::ByteView /*script*/) const {
    return false;
  }
};

}  // namespace ostraka::port
