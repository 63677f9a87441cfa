// Pictures as lines of text: to record one that a real cluster gave, and to write one by hand for a
// test.
//
//   node 1 zone=a host=m7 @capacity=2 @disk=700/300 @processor=0.5 @draining
//   node 2 @silent @lost        not heard lately, and given up
//   keyspace 65536 orders @db=17 @replicas=3 @spread=zone,host @leaders=zone=a
//   shard 2 65536 1* 2 3 4+     led by node 1; 4 is a learner. 4-: it is still being copied,
//                               3-: a voter that is behind; 3!: one that is not fit to lead
//     @at=12 @bytes=1000 @reads=5 @writes=2.5 @changing @split=6d
//     @move=2/5 @copies-rest @leader-rests      ordered and placed by hand
//     @pinned-leader=2
//   balancing
//
// A shard's attributes may also stand on the lines below it. Names and values have bytes that are
// not visible, and any of %=,@# as %XX; # begins a comment. What is not named is as in picture.h.
//
// Threads: pure functions. Errors: invalid_argument, the context names the line.
#pragma once

#include "base/result.h"
#include "placement/cluster_info.h"

#include <string>
#include <string_view>

namespace ostraka::placement {

[[nodiscard]] std::string print_cluster_info(const ClusterInfo& cluster_info);
[[nodiscard]] base::Result<ClusterInfo> parse_cluster_info(std::string_view text);

}  // namespace ostraka::placement
