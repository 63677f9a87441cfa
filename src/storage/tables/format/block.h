// The two kinds of blocks in a table: sorted rows, and the index with its Bloom filter.
//
// A block's checksum also covers its table and offset, so the bytes of another object are never
// accepted. Format: docs/formats/tables.md. Threads: immutable once parsed.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "storage/tables/manifest.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::tables {

struct Row {
  base::ByteView key = {};
  base::ByteView value = {};
  bool is_tombstone = false;
};

struct BlockId {
  TableId table = {};
  std::uint64_t offset = 0;
  friend auto operator<=>(const BlockId&, const BlockId&) = default;
};

enum class BlockKind : std::uint8_t { rows = 1, index = 2 };

// The uncompressed size at which a block of rows must end.
inline constexpr std::size_t kBlockBytesMax = std::size_t{1} << 20;

// Compresses the block that begins at `block.offset` of `table`, and appends its trailer.
void seal_block(const BlockId& block, BlockKind kind, std::string& table);
// `hashes` are those of base::hash64().
[[nodiscard]] std::string make_bloom_filter(const std::vector<std::uint64_t>& hashes);

class Block {
 public:
  // Errors: object_damaged.
  [[nodiscard]] static base::Result<std::shared_ptr<const Block>> parse(const BlockId& id,
                                                                        BlockKind kind,
                                                                        base::ByteView stored);

  // Never 0. The rows of an index have the lowest possible key of each block.
  [[nodiscard]] std::size_t size() const { return entries_.size(); }
  [[nodiscard]] Row row(std::size_t i) const;
  // The number of rows before `key`.
  [[nodiscard]] std::size_t lower_bound(base::ByteView key) const;
  [[nodiscard]] std::size_t memory_bytes() const;

  // These three are for an index.
  [[nodiscard]] BlockHandle handle(std::size_t i) const;
  // The only block that can have `key`.
  [[nodiscard]] std::size_t block_of(base::ByteView key) const;
  [[nodiscard]] bool may_contain(std::uint64_t key_hash) const;

 private:
  struct Entry {
    std::uint32_t offset = 0;  // of the key, which the value follows
    std::uint32_t key_bytes = 0;
    std::uint32_t value_bytes = 0;
    bool is_tombstone = false;
  };

  [[nodiscard]] bool read_rows(base::Reader& in, std::size_t bytes_max);
  [[nodiscard]] bool has_adjacent_blocks(std::uint64_t end) const;

  std::string bytes_;
  std::vector<Entry> entries_;
  std::string filter_;
};

}  // namespace ostraka::tables
