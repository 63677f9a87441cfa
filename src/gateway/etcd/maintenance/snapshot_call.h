// The Snapshot call: streams the keyspace at one revision as a database of etcd.
//
// etcd's database is ordered by revision, and the store by key. Each pass over the keys therefore
// finds the oldest keys that are not sent yet, as many as fit in memory without their values, and
// then reads those values in order. Threads: one reactor.
#pragma once

#include "gateway/etcd/call/task_call.h"

namespace ostraka::gateway::etcd_api {

ResponseTask serve_snapshot(TaskCall* call);

}  // namespace ostraka::gateway::etcd_api
