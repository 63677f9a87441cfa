// A text format for ClusterInfo, used to record the state of a real cluster and to write test cases
// by hand.
//
//   node 1 zone=a host=m7 @capacity=2 @disk=700/300 @processor=0.5 @draining
//   node 2 @silent @lost        not heard from recently, and declared dead
//   keyspace 65536 orders @db=17 @replicas=3 @spread=zone,host @leaders=zone=a
//   shard 2 65536 1* 2 3 4+     led by node 1; 4 is a learner. 4-: still catching up,
//                               3-: a lagging voter; 3!: not fit to lead
//     @at=12 @bytes=1000 @reads=5 @writes=2.5 @changing @hot @split=6d
//     @move=2/5 @copies-rest @leader-rests      manual order and cooldowns
//     @pinned-leader=2 @change-log=5000
//   balancing
//
// A shard's attributes may continue on the following lines. In names and values, unprintable bytes
// and any of %=,@# are escaped as %XX; # starts a comment. Omitted attributes have the defaults in
// cluster_info.h.
//
// Threads: pure functions. Errors: invalid_argument; the context names the line.
#pragma once

#include "base/result.h"
#include "cluster/placement/cluster_info.h"

#include <string>
#include <string_view>

namespace ostraka::placement {

[[nodiscard]] std::string print_cluster_info(const ClusterInfo& cluster_info);
[[nodiscard]] base::Result<ClusterInfo> parse_cluster_info(std::string_view text);

}  // namespace ostraka::placement
