// Answers the paired cluster's control requests, on the leader of the meta shard.
//
// A reply is sent when the request's effect is in force in all shards. Threads: one reactor.
#pragma once

#include "cluster/standby/roles/control.h"
#include "cluster/standby/roles/control_messages.h"

namespace ostraka::standby {

// `answer` may never be called.
void answer_peer(Control& control, const ControlRequest& request,
                 const Answer<ControlReply>& answer);

}  // namespace ostraka::standby
