// Writes the delta for one row kind of one part: the rows that differ from the previous restore
// point, and a tombstone for each deleted row.
//
// Only the given ranges are compared. A single row is written without looking at the previous
// point, because scattered lookups would decompress nearly all of its blocks.
//
// Threads: one. Errors: file errors; corruption, if the previous point is damaged; malformed, if
// the keys are not ascending or not in the ranges.
#pragma once

#include "codec/changes/changed_rows.h"
#include "storage/backup/format/merging_iterator.h"
#include "storage/backup/format/rows_writer.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace ostraka::backup {

// The restore point that is being written, and the state that its KindWriters share.
struct Writing {
  port::FileSystem& files;
  Manifest& point;  // unfinished; its checkpoint identifies the current part
  std::span<const Manifest> chain;
  std::uint64_t file_bytes = 0;
  std::uint32_t last_file = 0;
  // Renews the lease if due. Called often, also while no rows arrive from the cluster.
  std::function<base::Status()> keep_lease = {};
  BlockCache blocks{files, 0};  // no caching: each block is read once
};

class KindWriter {
 public:
  // Resumes after the last key in the point's checkpoint, and keeps that key up to date. `ranges`
  // must outlive the writer.
  KindWriter(Writing& writing, codec::RowKind kind, std::span<const codec::RowRange> ranges);

  [[nodiscard]] base::Status add(base::ByteView key, base::ByteView value);
  // Afterwards every added row is in a file that the part lists.
  [[nodiscard]] base::Status end_file();
  // Call after the last row.
  [[nodiscard]] base::Status finish();

 private:
  // Writes tombstones for the rows before `key`. An empty key means all remaining rows.
  [[nodiscard]] base::Status write_tombstones_below(base::ByteView key);
  [[nodiscard]] base::Status write_tombstones_in(const codec::RowRange& range, base::ByteView key);
  [[nodiscard]] base::Status write(const Row& row);

  Writing& writing_;
  codec::RowKind kind_;
  Part& part_;
  std::string& last_key_;
  std::vector<Run> runs_;
  MergedRows before_;
  std::span<const codec::RowRange> ranges_;  // those that are not finished
  bool is_in_range_ = false;                 // before_ has been moved to the first of them
  std::unique_ptr<RowsWriter> file_;
};

}  // namespace ostraka::backup
