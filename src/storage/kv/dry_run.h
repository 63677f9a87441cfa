// A dry run of the next log entries: commands execute as they would in apply and see each other's
// writes, but leave no effect. The leader uses it to run a script before proposing its effects.
//
// Reads and maintenance may run between two commands; they use only applied state. Applying an
// entry invalidates the dry run. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::kv {

class DryRun {
 public:
  DryRun() = default;
  DryRun(const DryRun&) = delete;
  DryRun& operator=(const DryRun&) = delete;
  virtual ~DryRun() = default;

  // Begins the next entry, with `count` commands of the session. The first entry follows
  // StateMachine::applied(). Returns the last serial already executed; commands up to it would be
  // deduplicated. Returns none if the session does not exist or `first` leaves a gap.
  [[nodiscard]] virtual std::optional<model::Serial> begin_entry(model::SessionId session,
                                                                 model::Serial first,
                                                                 std::uint32_t count) = 0;
  // Executes a command of the entry and appends its results. Errors: malformed, format_unknown (the
  // command would do nothing or stop the shard, or it is a transaction step, which has no dry run);
  // stale_epoch (the state has changed, which ends the dry run); io_error, corruption.
  [[nodiscard]] virtual base::Status execute(base::ByteView command, std::string& results) = 0;
  // Whether execute() has failed only because it needs another turn. The caller must then repeat
  // the call, through port::ColdRead, and the command continues where it paused.
  [[nodiscard]] virtual bool is_paused() const = 0;
  // Discards all entries and commands, including a command that failed halfway.
  virtual void rewind() = 0;
  // Reads what the command would read if the dry run had written nothing, and has no effect.
  virtual void try_on_applied_state(base::ByteView command) = 0;
};

}  // namespace ostraka::kv
