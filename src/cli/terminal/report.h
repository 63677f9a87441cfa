// How a command-line tool reports its outcome: exit codes and error lines.
//
// Threads: any.
#pragma once

#include <string_view>

namespace ostraka::console {

// Exit codes of every subcommand except `server` (node/server/run.h) and `check`; `txn` has one
// more.
inline constexpr int kExitOk = 0;
inline constexpr int kExitFailed = 1;       // definitely not done, or a check failed
inline constexpr int kExitUsage = 2;        // wrong flags or input
inline constexpr int kExitUnreachable = 3;  // no server answered
inline constexpr int kExitUnknown = 4;      // the outcome is unknown: it may or may not be done

// Prints one line "ostraka: …" to standard error.
void print_error(std::string_view line);

}  // namespace ostraka::console
