// Builds the bytes of one table in memory. Format: docs/formats/tables.md.
//
// Threads: one at a time.
#pragma once

#include "storage/tables/format/block.h"
#include "storage/tables/manifest.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::tables {

struct BuiltTable {
  TableId id = {};
  std::string bytes = {};
  std::vector<BlockHandle> blocks = {};  // the last is the index
};

class TableBuilder {
 public:
  TableBuilder(const TableId& id, std::size_t block_bytes);

  // Keys must increase.
  void add(const Row& row);
  // About the size of the finished table before compression. It never decreases.
  [[nodiscard]] std::size_t bytes() const;
  // Requires a row. The builder is unusable afterwards.
  [[nodiscard]] BuiltTable finish();

 private:
  void end_block();

  const std::size_t block_bytes_;
  BuiltTable table_;
  std::size_t block_offset_ = 0;
  std::size_t uncompressed_bytes_ = 0;  // of the open block
  std::size_t saved_bytes_ = 0;         // by compression
  std::string block_key_;               // its key in the index
  std::string last_key_;
  std::string index_;
  std::vector<std::uint64_t> hashes_;
};

}  // namespace ostraka::tables
