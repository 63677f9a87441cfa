// Commands whose effects depend on what a script finds. The leader runs the script once, against
// the state in which its entry will be applied; the log gets what it did, and its answer, not the
// script. So replicas need no interpreter, and none that agrees with another one.
//
// Threads: all on the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"

#include <memory>
#include <string>

namespace ostraka::port {

// The shard as a script sees it: everything before it in the log, and its own writes. Nobody else
// sees those before the entry is applied.
class ScriptState {
 public:
  ScriptState() = default;
  ScriptState(const ScriptState&) = delete;
  ScriptState& operator=(const ScriptState&) = delete;
  virtual ~ScriptState() = default;
  // Executes an encoded command (codec::CommandBuilder), a read or a write, and appends its results
  // (codec::ResultWriter). Errors of operations are results. Errors: io_error, malformed;
  // too_large: the script has written more than an entry takes. After an error it can only end.
  [[nodiscard]] virtual base::Status execute(base::ByteView command, std::string& results) = 0;
  // Of the entry: the same for the whole script.
  [[nodiscard]] virtual base::WallTime log_time() const = 0;
  // Whether execute() has been given a write that was not refused: then it has to run to its end.
  [[nodiscard]] virtual bool has_written() const = 0;

  // It is not one shard but all of them, as a transaction sees them: only keys that are named.
  [[nodiscard]] virtual bool is_cross_shard() const { return false; }
  // There a command takes time: execute() has appended nothing, and the run has to pause. It is
  // advanced when the results have come, and gets them by giving the same command again.
  [[nodiscard]] virtual bool is_waiting() const { return false; }
};

// A script that has begun. Destroyed before its end, it is gone with all that it did.
class ScriptRun {
 public:
  ScriptRun() = default;
  ScriptRun(const ScriptRun&) = delete;
  ScriptRun& operator=(const ScriptRun&) = delete;
  virtual ~ScriptRun() = default;
  // Runs for about a millisecond; true when the script has ended.
  [[nodiscard]] virtual bool advance() = 0;
  // After its end: the answer, opaque here. The client gets it when the entry is applied.
  [[nodiscard]] virtual std::string take_answer() = 0;
};

// Implemented by a gateway, which knows what a script is.
class ScriptRunner {
 public:
  ScriptRunner() = default;
  ScriptRunner(const ScriptRunner&) = delete;
  ScriptRunner& operator=(const ScriptRunner&) = delete;
  virtual ~ScriptRunner() = default;
  // `script` is the value of the operation codec::OpCode::run_script, `keyspace` its keyspace.
  // `state` outlives the run. Never fails: a script that cannot begin is one with an error as its
  // answer.
  [[nodiscard]] virtual std::unique_ptr<ScriptRun> begin(model::KeyspaceId keyspace,
                                                         base::ByteView script,
                                                         ScriptState& state) = 0;
  // Whether it looks as if it used other keyspaces than its own. One that does not still may.
  [[nodiscard]] virtual bool names_other_keyspaces(base::ByteView /*script*/) const {
    return false;
  }
};

}  // namespace ostraka::port
