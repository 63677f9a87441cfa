// One pass of a migration: reads pages of chunks from the source's shards, several shards at a
// time, and writes them to the target's shards.
//
// A key belongs to one source shard, whose pages are copied one after the other. The target
// therefore receives the chunks of each key in the order in which they were read. The pass holds
// one page per shard in flight, whatever the size of the data.
//
// Threads: one reactor. A pass may be cancelled at any step.
#pragma once

#include "base/result.h"
#include "codec/cluster/migration_fence.h"
#include "model/shard.h"
#include "port/task/task.h"
#include "routing/router/cluster_router.h"

#include <cstdint>
#include <set>
#include <string>

namespace ostraka::cluster {

struct CopyPass {
  model::KeyspaceId source;
  model::KeyspaceId target;
  std::set<std::string> lower_bounds;  // of the source's shards, which cannot split or merge
  bool is_paced = false;               // it leaves most of the capacity to the clients
};

// Copies the rest of the pass that `progress` describes, and keeps `progress` at the first page
// that is not copied yet. Returns the bytes that it has copied. After an error, a write may still
// be in flight.
port::Task<base::Result<std::uint64_t>> run_copy_pass(router::ClusterRouter* router, CopyPass pass,
                                                      codec::MigrationProgress* progress);

}  // namespace ostraka::cluster
