// Arguments of blocking commands: the timeout, the awaited keys and the single-key form.
//
// Threads: pure functions.
#pragma once

#include "base/time.h"
#include "gateway/resp/command/plan.h"
#include "gateway/resp/command_table.h"

#include <cstddef>
#include <optional>
#include <vector>

namespace ostraka::gateway::resp {

// Rounded up to milliseconds; zero means forever. On nullopt the plan has the error.
[[nodiscard]] std::optional<base::Duration> timeout_of(CommandId id, Arguments args, Plan& plan);
// True for XREAD and XREADGROUP, which remove nothing and may use ids relative to the current
// state.
[[nodiscard]] bool reads_streams(CommandId id);

// The keys to wait for; for BLMOVE only the source. Requires arguments that encode successfully.
[[nodiscard]] std::vector<base::ByteView> awaited_keys(CommandId id, Arguments args);
// The same command with only the awaited key at this index.
[[nodiscard]] std::vector<base::ByteView> arguments_for_key(CommandId id, Arguments args,
                                                            std::size_t key);

[[nodiscard]] inline bool moves(CommandId id) {
  return id == CommandId::blmove || id == CommandId::brpoplpush;
}

}  // namespace ostraka::gateway::resp
