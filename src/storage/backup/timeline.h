// Tells whether a restore point belongs to the cluster's present history. It does not if the
// cluster was rolled back since, or if a copy of the cluster has made the point.
//
// A point names the timeline of the meta shard in a separate file, which a restore does not need.
// Design: docs/design/0055. Format: docs/formats/backup.md. Threads: one; blocking. Errors: those
// of the source and the file system.
#pragma once

#include "base/result.h"
#include "model/lineage.h"
#include "port/file_system.h"
#include "storage/backup/create.h"
#include "storage/backup/manifest.h"

#include <string>

namespace ostraka::backup {

class PointTimelines {
 public:
  PointTimelines(port::FileSystem& files, Source& source) : files_(files), source_(source) {}

  // The caller syncs the point's directory.
  [[nodiscard]] base::Status record(const Manifest& point);
  // Why the changes since `base` do not lead from it to the cluster's data; empty if they do.
  [[nodiscard]] base::Result<std::string> refusal_of_base(const Manifest& base);
  // The time from which the point after `before` may offer a point-in-time restore.
  [[nodiscard]] base::Result<codec::Timestamp> window_start_after(const Manifest& before);
  // Fails with past_is_gone if the point's rows may come from two histories.
  [[nodiscard]] base::Status confirm(const Manifest& point);

 private:
  // Reads lineage_ again.
  [[nodiscard]] base::Result<model::Ancestry> ancestry_of(const Manifest& point);

  port::FileSystem& files_;
  Source& source_;
  model::Lineage lineage_;
};

}  // namespace ostraka::backup
