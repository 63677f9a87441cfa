// Stores the rows of one kind of one part: those that differ from the point before, and a mark for
// each that is gone.
//
// Threads: one. Errors: those of the files; corruption, of the point before; malformed: rows that
// do not rise.
#pragma once

#include "backup/format/merging_iterator.h"
#include "backup/format/rows_writer.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace ostraka::backup {

// The point that is being written, and what all its kinds share.
struct Writing {
  port::FileSystem& files;
  Manifest& point;  // not finished; its place says which part is meant
  std::span<const Manifest> chain;
  std::uint64_t file_bytes = 0;
  std::uint32_t last_file = 0;
  // Asked often, also while nothing comes from the cluster.
  std::function<base::Status()> keep_lease = {};
  BlockCache blocks{files, 0};  // each is read once
};

class KindWriter {
 public:
  // Goes on behind the last key of the place, and keeps that up to date.
  KindWriter(Writing& writing, codec::RowKind kind);

  [[nodiscard]] base::Status add(base::ByteView key, base::ByteView value);
  // All that was added is in files that the part names.
  [[nodiscard]] base::Status end_file();
  // No more come.
  [[nodiscard]] base::Status finish();

 private:
  // Of an empty key: all that are left.
  [[nodiscard]] base::Status write_tombstones_below(base::ByteView key);
  [[nodiscard]] base::Status write(const Row& row);

  Writing& writing_;
  codec::RowKind kind_;
  Part& part_;
  std::string& last_key_;
  std::vector<Run> runs_;
  MergedRows before_;
  std::unique_ptr<RowsWriter> file_;
};

}  // namespace ostraka::backup
