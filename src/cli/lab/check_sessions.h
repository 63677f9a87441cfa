// `ostraka check` at the levels of sessions: sequential, causal, the session guarantees, eventual.
#pragma once

#include "check/sessions.h"
#include "cli/lab/check_command.h"

namespace ostraka::cli {

// Exit code: as run_check().
int check_session_level(check::SessionLevel level, const CheckArguments& arguments);

}  // namespace ostraka::cli
