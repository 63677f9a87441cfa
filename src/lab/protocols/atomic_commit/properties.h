// Checks the atomic commitment properties AC1 to AC5 on a record (Bernstein, Hadzilacos, Goodman,
// "Concurrency Control and Recovery in Database Systems", 1987, section 7.3).
//
// Reads the input "commit" (to the coordinator), the outputs "vote" {yes} and "decision" {commit},
// faults, and message fates. Participants are the processes with that role. Needs the parameter
// "patience", in milliseconds.
#pragma once

#include "lab/core/declaration.h"

#include <vector>

namespace ostraka::lab::commit {

[[nodiscard]] std::vector<Property> properties();
void check(const RunContext& context, const Record& record, Judge& judge);

// Scenario operations: the client asks c to commit at the start; a participant is set to vote no.
[[nodiscard]] Operation ask_for_commit();
[[nodiscard]] Operation refuse(std::string participant);

}  // namespace ostraka::lab::commit
