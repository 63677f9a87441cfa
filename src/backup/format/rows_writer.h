// Writes one file of rows: blocks, and behind them their index.
//
// Threads: one. Errors: those of the file.
#pragma once

#include "backup/format/block.h"
#include "backup/manifest.h"
#include "base/hash.h"
#include "port/file_system.h"

#include <cstdint>
#include <memory>
#include <string>

namespace ostraka::backup {

class RowsWriter {
 public:
  // Into an empty file. `named` has its number and kind.
  RowsWriter(std::unique_ptr<port::File> file, RowsFile named, codec::Timestamp timestamp);

  // In rising order.
  [[nodiscard]] base::Status add(const Row& row);
  // Before compression.
  [[nodiscard]] std::uint64_t bytes_added() const { return bytes_added_; }
  // Requires a row. The contents are durable then.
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
