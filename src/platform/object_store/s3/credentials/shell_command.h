// Runs the command of `credential_process`.
//
// Threads: any number at once; the call blocks.
#pragma once

#include "base/result.h"
#include "base/time.h"

#include <string>

namespace ostraka::object_store {

// Returns the standard output of a command of /bin/sh that exits with 0. The command shares this
// process's standard error, and is killed after `limit` or 64 KiB of output. Errors: io_error.
[[nodiscard]] base::Result<std::string> run_shell(std::string command, base::Duration limit);

}  // namespace ostraka::object_store
