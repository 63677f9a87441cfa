// `ostraka check` for the session-based levels: sequential, causal, the session guarantees and
// eventual.
#pragma once

#include "cli/lab/check_command.h"
#include "sim/check/sessions.h"

namespace ostraka::cli {

// Exit codes: as for run_check().
int check_session_level(check::SessionLevel level, const CheckArguments& arguments);

}  // namespace ostraka::cli
