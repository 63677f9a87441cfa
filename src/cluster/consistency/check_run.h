// One consistency check of one shard, run by the node that leads the shard when the check starts.
//
// It proposes the check entry, polls every replica for its checksum, compares the checksums, and
// sends each replica its verdict. Only the proposal needs leadership. A silent replica times out,
// so a run always ends.
// Threads: one reactor.
#pragma once

#include "cluster/consistency/check_verdict.h"
#include "cluster/rpc/admin_service.h"
#include "model/ids.h"
#include "port/executor.h"
#include "port/task/task.h"
#include "replication/replica_store/store.h"

#include <cstdint>
#include <vector>

namespace ostraka::cluster {

struct CheckRequest {
  port::Executor& executor;
  store::Store& store;
  AdminService& admin;
  model::ShardId shard;
  std::uint64_t check = 0;
  bool requested = false;  // by an operator
};

struct CheckResult {
  CheckVerdict verdict;
  std::vector<CheckedReplica> replicas;
};

// Always waits before it does anything.
port::Task<CheckResult> run_check(CheckRequest request);

}  // namespace ostraka::cluster
