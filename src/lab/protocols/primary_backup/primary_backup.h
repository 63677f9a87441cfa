// Primary-backup replication, running the product's state machine (protocol/primary_backup). Page:
// docs/lab/primary_backup.md.
//
// Source: Lamport, Malkhi and Zhou, "Vertical Paxos and primary-backup replication", 2009; the
// modes are named after those of Oracle Data Guard. Threads: none.
#pragma once

#include "lab/core/declaration.h"

namespace ostraka::lab {

[[nodiscard]] const Declaration& primary_backup();

}  // namespace ostraka::lab
