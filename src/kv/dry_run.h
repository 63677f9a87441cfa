// What the next entries would do: commands are executed as they will be, see each other, and leave
// nothing behind. So a leader can run a script before it knows what to put into the log.
//
// Reads and maintenance may come between two commands: they see and write applied state only.
// Nothing may be applied as long as the trial is of use. Threads: the shard's reactor.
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

  // The next entry begins, with so many commands of the session: the first one is that behind
  // StateMachine::applied(). Of its commands those up to the serial that is returned will not be
  // executed, since they were before; none: the session does not exist, or misses some.
  [[nodiscard]] virtual std::optional<model::Serial> begin_entry(model::SessionId session,
                                                                 model::Serial first,
                                                                 std::uint32_t count) = 0;
  // Executes a command of the entry and appends its results. Errors: malformed, format_unknown (it
  // would do nothing, or stop the shard; or it is a step of a transaction over shards, which
  // cannot be tried); stale_epoch: the state has moved on, and the trial is
  // over; io_error, corruption.
  [[nodiscard]] virtual base::Status execute(base::ByteView command, std::string& results) = 0;
};

}  // namespace ostraka::kv
