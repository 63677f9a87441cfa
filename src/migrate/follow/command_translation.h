// What a source sends to its replicas, as commands that a client may send to a cluster and that do
// the same there, with deadlines held (held_expiries.h).
//
// A source sends only what it has done, so conditions of whole commands are met and can go. What
// has no exact equal, or is not understood, stays as it is, for the cluster to refuse by name.
// Threads: one.
#pragma once

#include "migrate/expiry/deferred_expiry.h"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::migrate {

using CommandArguments = std::vector<std::string>;

struct Translation {
  std::vector<CommandArguments> commands = {};  // their names in capitals; perhaps none
  std::string_view caveat = {};                 // static: what people have to know about the result
};

// `words` has a name at least. A time to live counts from `now_ms`.
[[nodiscard]] Translation translate_command(CommandArguments words, std::int64_t now_ms,
                                            DeferredExpiries& held);

// Whether the command does the same whichever database is selected.
[[nodiscard]] bool is_database_independent(std::string_view name);
// The databases in the arguments of SWAPDB, MOVE and COPY.
[[nodiscard]] std::vector<std::uint64_t> databases_named_by(
    std::span<const std::string_view> words);

// `name` is in capitals, `word` in any case.
[[nodiscard]] bool is_keyword(std::string_view word, std::string_view name);

}  // namespace ostraka::migrate
