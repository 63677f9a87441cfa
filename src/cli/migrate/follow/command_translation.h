// Translates the commands of a replication stream into equivalent client commands for the cluster,
// with deferred expiry times (deferred_expiry.h).
//
// A source replicates only commands that took effect, so conditions on a whole command are met and
// can be dropped. A command that has no exact equivalent or is not understood stays unchanged, so
// that the cluster rejects it by name. Threads: one.
#pragma once

#include "cli/migrate/expiry/deferred_expiry.h"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::migrate {

using CommandArguments = std::vector<std::string>;

struct Translation {
  std::vector<CommandArguments> commands = {};  // with upper-case names; may be empty
  std::string_view caveat = {};                 // a static warning for the user
};

// `words` must contain at least the command name. A relative TTL counts from `now_ms`.
[[nodiscard]] Translation translate_command(CommandArguments words, std::int64_t now_ms,
                                            DeferredExpiries& deferred);

// Whether the command's effect is independent of the selected database.
[[nodiscard]] bool is_database_independent(std::string_view name);
// The databases in the arguments of SWAPDB, MOVE and COPY.
[[nodiscard]] std::vector<std::uint64_t> databases_named_by(
    std::span<const std::string_view> words);

// Case-insensitive comparison. `name` must be in upper case.
[[nodiscard]] bool is_keyword(std::string_view word, std::string_view name);

}  // namespace ostraka::migrate
