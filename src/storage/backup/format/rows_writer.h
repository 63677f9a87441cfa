// Writes one row file: the blocks, followed by their index.
//
// Threads: one. Errors: file errors.
#pragma once

#include "base/hash.h"
#include "port/file_system.h"
#include "storage/backup/format/block.h"
#include "storage/backup/manifest.h"

#include <cstdint>
#include <memory>
#include <string>

namespace ostraka::backup {

class RowsWriter {
 public:
  // `file` must be empty. `named` supplies the file's number and row kind.
  RowsWriter(std::unique_ptr<port::File> file, RowsFile named, codec::Timestamp timestamp);

  // Keys must be ascending.
  [[nodiscard]] base::Status add(const Row& row);
  // Before compression.
  [[nodiscard]] std::uint64_t bytes_added() const { return bytes_added_; }
  // Requires at least one row. Makes the contents durable.
  [[nodiscard]] base::Result<RowsFile> finish();

 private:
  [[nodiscard]] base::Status end_block();
  [[nodiscard]] base::Status write_block(base::ByteView rows);

  std::unique_ptr<port::File> file_;
  RowsFile written_;
  std::uint64_t seed_;
  base::Hasher hasher_;
  std::string rows_;
  std::string index_;
  std::uint64_t bytes_added_ = 0;
};

}  // namespace ostraka::backup
