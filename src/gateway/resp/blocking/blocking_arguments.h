// The words of commands that wait: how long, for which keys, and the same command for one key.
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

// Rounded up to milliseconds; zero: for ever. Nothing: the plan has the error.
[[nodiscard]] std::optional<base::Duration> timeout_of(CommandId id, Arguments args, Plan& plan);
// XREAD, XREADGROUP: entries stay for others, and an id may mean what is there now.
[[nodiscard]] bool reads_streams(CommandId id);

// Whose elements are waited for: of BLMOVE the source alone. Requires words that were encoded.
[[nodiscard]] std::vector<base::ByteView> awaited_keys(CommandId id, Arguments args);
// The command as if it named this one of them only.
[[nodiscard]] std::vector<base::ByteView> arguments_for_key(CommandId id, Arguments args,
                                                            std::size_t key);

[[nodiscard]] inline bool moves(CommandId id) {
  return id == CommandId::blmove || id == CommandId::brpoplpush;
}

}  // namespace ostraka::gateway::resp
