// Shows the object store as a process of a lesson, with one message for each table or checkpoint
// that a node writes or reads.
//
// Threads: one. Ownership: `record` outlives the nodes' requests.
#pragma once

#include "sim/lessons/lesson_record.h"
#include "sim/world.h"

namespace ostraka::sim::internal {

// Call before any node starts. The lesson's processes must end with kStoreProcess.
void record_store_requests(World& world, LessonRecord& record);

}  // namespace ostraka::sim::internal
