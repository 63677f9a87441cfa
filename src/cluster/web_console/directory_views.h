// Renders this node's copy of the directory as JSON. Unlike the admin API it needs no quorum, and
// may be stale.
//
// Threads: one reactor.
#pragma once

#include "cluster/reports/shard_reports.h"
#include "cluster/web_console/events.h"
#include "model/directory.h"

#include <cstddef>
#include <string>

namespace ostraka::web_console {

inline constexpr std::size_t kListedShardsMax = 20'000;
inline constexpr const char* kUnshardedText = "an unsharded database";

struct LocalView {
  const model::Directory& directory;
  const cluster::ShardReports& reports;
  NameOfNode name_of;
  std::size_t members = 0;
};

// What a conversion changes, such as "chain" or "range, shared storage".
[[nodiscard]] std::string conversion_text(const model::KeyspaceRecord& from,
                                          const model::KeyspaceRecord& to);
// The same for the running migration of a keyspace that is not hidden.
[[nodiscard]] std::string conversion_text(const model::Directory& directory,
                                          const model::KeyspaceRecord& keyspace);

// The keyspaces with their totals and guarantees, and the nodes with their labels.
[[nodiscard]] std::string directory_json(const LocalView& view);
// The first kListedShardsMax shards, with a subset of the fields of GET /admin/shards.
[[nodiscard]] std::string local_shards_json(const LocalView& view);

}  // namespace ostraka::web_console
