// The rows of one kind that one point has of one part, and a place among them.
//
// No file stays open. Threads: one. Errors: corruption, with the name of the file.
#pragma once

#include "backup/format/block.h"
#include "backup/manifest.h"
#include "port/file_system.h"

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

// The runs that make up the rows of this kind in the first of the points, each of which stands on
// the next one. In that order; without empty ones.
[[nodiscard]] std::vector<Run> runs_of(std::span<const Manifest> chain, model::KeyspaceId keyspace,
                                       codec::RowKind kind);

// Reads blocks, and keeps the latest ones up to a number of bytes.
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
  // Both outlive this. It stands behind the last row.
  RunCursor(const Run& run, BlockCache& blocks)
      : run_(&run), blocks_(&blocks), file_(run.files.size()) {}

  // To the first row that is not below the key.
  [[nodiscard]] base::Status seek(base::ByteView key);
  // To the last row below the key; of an empty one: of all.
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
