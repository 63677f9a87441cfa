// A sorted run (the rows of one kind and one part in one restore point) and a cursor over it.
//
// No file stays open. Threads: one. Errors: corruption, with the name of the file.
#pragma once

#include "port/file_system.h"
#include "storage/backup/format/block.h"
#include "storage/backup/manifest.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <span>
#include <tuple>
#include <vector>

namespace ostraka::backup {

struct Run {
  std::uint32_t point = 0;
  codec::Timestamp timestamp = 0;
  std::vector<RowsFile> files = {};
};

// The non-empty runs that make up the rows of this kind at the first point of `chain`, newest
// first.
[[nodiscard]] std::vector<Run> runs_of(std::span<const Manifest> chain, model::KeyspaceId keyspace,
                                       codec::RowKind kind);

// Reads blocks and caches the most recent blocks up to a size limit.
class BlockCache {
 public:
  BlockCache(port::FileSystem& files, std::size_t bytes_max)
      : files_(files), bytes_max_(bytes_max) {}

  [[nodiscard]] base::Result<std::shared_ptr<const Block>> read(const Run& run,
                                                                const RowsFile& file,
                                                                std::uint64_t offset,
                                                                std::uint64_t bytes);

 private:
  using Name = std::tuple<std::uint32_t, std::uint32_t, std::uint64_t>;  // point, file, offset

  port::FileSystem& files_;
  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::map<Name, std::shared_ptr<const Block>> kept_;
  std::deque<Name> order_;
};

class RunCursor {
 public:
  // `run` and `blocks` must outlive the cursor. The initial position is past the last row.
  RunCursor(const Run& run, BlockCache& blocks)
      : run_(&run), blocks_(&blocks), file_(run.files.size()) {}

  // Moves to the first row at or after the key.
  [[nodiscard]] base::Status seek(base::ByteView key);
  // Moves to the last row before the key, or to the last row if the key is empty.
  [[nodiscard]] base::Status seek_below(base::ByteView key);
  [[nodiscard]] base::Status next();
  [[nodiscard]] bool valid() const { return file_ < run_->files.size(); }
  [[nodiscard]] const Row& row() const { return block_->rows[row_]; }

 private:
  [[nodiscard]] base::Status enter_file(std::size_t file);
  [[nodiscard]] base::Status enter_block(std::size_t block);

  const Run* run_;
  BlockCache* blocks_;
  std::size_t file_;
  std::shared_ptr<const Block> index_;
  std::size_t block_number_ = 0;
  std::shared_ptr<const Block> block_;
  std::size_t row_ = 0;
};

}  // namespace ostraka::backup
