// Finds what the backups know about an etcd keyspace's revisions, so that a restore continues above
// all of them (storage/etcd/revision_clock.h). Threads: one.
#pragma once

#include "storage/backup/directory.h"
#include "storage/etcd/revision_clock.h"

#include <cstdint>
#include <vector>

namespace ostraka::cli {

struct EtcdRevisionOptions {
  std::int64_t min = 0;
  bool is_short = false;  // the operator knows that no client has seen a long revision
};

struct EtcdRevisionPlan {
  EtcdRevisionOptions options;
  std::vector<etcd::KnownRevision> recorded;  // from newest_etcd_revisions()
};

// The revision in the newest readable point of the restored keyspace, and of each other etcd
// keyspace that has had its name. A damaged point only causes a warning, because it may be the
// reason for restoring an older point. Errors: those of an unavailable store.
[[nodiscard]] base::Result<std::vector<etcd::KnownRevision>> newest_etcd_revisions(
    port::FileSystem& files, const backup::Folder& folder, const model::KeyspaceRecord& restored);

}  // namespace ostraka::cli
