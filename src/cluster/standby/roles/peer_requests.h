// Answers the paired cluster's control requests, on the leader of the meta shard.
//
// A reply is sent when the request's effect is in force in all shards. Threads: one reactor.
#pragma once

#include "cluster/standby/roles/control.h"
#include "cluster/standby/roles/control_messages.h"
#include "port/task/task.h"

namespace ostraka::standby {

port::Task<base::Result<ControlReply>> answer_peer(Control* control, ControlRequest request);

}  // namespace ostraka::standby
