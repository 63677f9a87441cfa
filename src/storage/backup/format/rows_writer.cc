#include "storage/backup/format/rows_writer.h"

#include <utility>

namespace ostraka::backup {
namespace {

// Target size of a block, which is the amount read to look up one row.
constexpr std::size_t kBlockBytes = std::size_t{64} << 10;

}  // namespace

RowsWriter::RowsWriter(std::unique_ptr<port::File> file, RowsFile named, codec::Timestamp timestamp)
    : file_(std::move(file)),
      written_(std::move(named)),
      seed_(seed_of(timestamp, written_.number)) {
  hasher_.reset(0);
}

base::Status RowsWriter::add(const Row& row) {
  const std::size_t before = rows_.size();
  append_row(rows_, row);
  bytes_added_ += rows_.size() - before;
  written_.last_key = row.key;
  return rows_.size() >= kBlockBytes ? end_block() : base::Status();
}

base::Status RowsWriter::end_block() {
  const std::uint64_t begin = written_.bytes;
  OSTRAKA_TRY(write_block(rows_));
  rows_.clear();
  std::string where;
  base::Writer out(where);
  out.varint(begin);
  out.varint(written_.bytes - begin);
  append_row(index_, {.key = written_.last_key, .value = where});
  return {};
}

base::Status RowsWriter::write_block(base::ByteView rows) {
  const std::string encoded = encode_block(rows, seed_);
  const base::ByteView piece = encoded;
  OSTRAKA_TRY(file_->write_at(written_.bytes, {&piece, 1}));
  hasher_.update(encoded);
  written_.bytes += encoded.size();
  return {};
}

base::Result<RowsFile> RowsWriter::finish() {
  if (!rows_.empty()) {
    OSTRAKA_TRY(end_block());
  }
  written_.index_at = written_.bytes;
  OSTRAKA_TRY(write_block(index_));
  OSTRAKA_TRY(file_->sync());
  written_.checksum = hasher_.digest();
  return written_;
}

}  // namespace ostraka::backup
