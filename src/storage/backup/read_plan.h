// Decides which rows an incremental backup must read. Where a change stream has every change since
// the base point, these are the records of the changed keys and the elements of their collections.
// Everywhere else they are all rows. See docs/design/0019.
//
// Invariant: each key outside the plan has the same value in the base point and throughout the new
// point's window.
//
// Threads: one; blocking.
#pragma once

#include "codec/changes/changed_rows.h"
#include "storage/backup/create.h"
#include "storage/backup/manifest.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::backup {

struct ReadPlan {
  // Bit n: database n follows its stream. A sharded keyspace has only bit 0.
  std::uint32_t streamed = 0;
  // Each list ascends, and its last range has no upper bound.
  std::vector<codec::RowRange> records = std::vector<codec::RowRange>(1);
  std::vector<codec::RowRange> elements = std::vector<codec::RowRange>(1);
  std::vector<std::string> methods = {};  // for the user: how each database is read, and why

  [[nodiscard]] std::span<const codec::RowRange> ranges(codec::RowKind kind) const;
  // For Source::rows(); empty if all rows are read.
  [[nodiscard]] std::string selection_at(base::ByteView cursor) const;
};

struct PlanRequest {
  Source& source;
  const Part& part;
  codec::Timestamp timestamp = 0;
  std::span<const Manifest> chain;  // that the point builds on; not empty
  std::size_t memory_bytes = 0;     // for the changed keys
  std::string refusal = {};         // if set, all rows are read for this reason
  // Called after each page, with the bytes that the cluster has read for it.
  std::function<base::Status(std::size_t)> on_page = {};
};

// For the meta shard in a backup of some keyspaces: the directory, and the internal keyspaces after
// it.
[[nodiscard]] ReadPlan plan_without_databases();

// The same request yields the same plan while the streams are retained. Errors: those of the source
// and of `on_page`; malformed.
[[nodiscard]] base::Result<ReadPlan> plan_reads(const PlanRequest& request);

}  // namespace ostraka::backup
