#include "storage/tables/format/table_builder.h"

#include "base/assert.h"
#include "base/hash.h"

#include <algorithm>
#include <utility>

namespace ostraka::tables {
namespace {

void append_row(const Row& row, std::size_t shared_bytes, std::string& block) {
  base::Writer out(block);
  out.varint(shared_bytes);
  out.bytes(row.key.substr(shared_bytes));
  out.varint(row.is_tombstone ? 0 : row.value.size() + 1);
  out.raw(row.is_tombstone ? base::ByteView() : row.value);
}

}  // namespace

TableBuilder::TableBuilder(const TableId& id, std::size_t block_bytes)
    : block_bytes_(block_bytes), table_{.id = id} {
  OSTRAKA_ASSERT(block_bytes <= kBlockBytesMax, "a reader accepts the blocks");
}

void TableBuilder::add(const Row& row) {
  const base::ByteView separator = shortest_separator(last_key_, row.key);
  const bool begins_block = uncompressed_bytes_ == 0;
  if (begins_block) {
    block_key_ = separator;
  }
  append_row(row, begins_block ? 0 : separator.size() - 1, table_.bytes);
  last_key_ = row.key;
  hashes_.push_back(base::hash64(row.key));
  uncompressed_bytes_ += row.key.size() + row.value.size();
  if (uncompressed_bytes_ >= block_bytes_) {
    end_block();
  }
}

std::size_t TableBuilder::bytes() const {
  return table_.bytes.size() + saved_bytes_ + index_.size() + (2 * hashes_.size());
}

void TableBuilder::end_block() {
  const std::size_t unsealed_bytes = table_.bytes.size();
  seal_block({.table = table_.id, .offset = block_offset_}, BlockKind::rows, table_.bytes);
  saved_bytes_ += unsealed_bytes - std::min(unsealed_bytes, table_.bytes.size());
  const BlockHandle block{.offset = block_offset_, .bytes = table_.bytes.size() - block_offset_};
  table_.blocks.push_back(block);
  std::string handle;
  base::Writer out(handle);
  out.varint(block.offset);
  out.varint(block.bytes);
  append_row({.key = block_key_, .value = handle}, 0, index_);
  block_offset_ = table_.bytes.size();
  uncompressed_bytes_ = 0;
}

BuiltTable TableBuilder::finish() {
  OSTRAKA_ASSERT(!hashes_.empty(), "a table has a row");
  if (uncompressed_bytes_ > 0) {
    end_block();
  }
  base::Writer out(table_.bytes);
  out.bytes(make_bloom_filter(hashes_));
  out.raw(index_);
  seal_block({.table = table_.id, .offset = block_offset_}, BlockKind::index, table_.bytes);
  table_.blocks.push_back({.offset = block_offset_, .bytes = table_.bytes.size() - block_offset_});
  return std::move(table_);
}

}  // namespace ostraka::tables
