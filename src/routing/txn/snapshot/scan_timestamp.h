// Chooses the MVCC timestamp of a parallel scan of one sharded keyspace, without locking a shard.
//
// 1. Every shard starts to retain old versions, and reports its clock. The latest clock becomes the
//    timestamp.
// 2. Every shard closes that timestamp.
//
// Invariant: every shard can be read at the timestamp until the lease ends. Its relation to real
// time is that of a snapshot transaction (snapshot.h), which is weaker than that of a backup.
//
// Failures (no data is changed, so all errors are definite):
// - The shards' clocks are too far apart: clocks_differ.
// - A shard does not answer, or the coordinator fails: the retention expires.
//
// Design: docs/design/0036. Threads: one reactor.
#pragma once

#include "base/time.h"
#include "codec/command/operation.h"
#include "port/task/task.h"
#include "routing/txn/coordinator.h"

namespace ostraka::txn {

// `request` is a codec::ChooseTimestampStep, whose views must stay valid until the task ends.
// The results are a codec::SnapshotTimestamp and, unless the request only renews the lease, the
// upper bounds of the shards as one list.
port::Task<router::Answer> choose_scan_timestamp(Coordinator* coordinator, codec::Operation request,
                                                 base::Instant deadline);

}  // namespace ostraka::txn
