#include "storage/backup/format/sorted_run.h"

#include "storage/backup/format/file_names.h"
#include "storage/backup/format/second_read.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

namespace ostraka::backup {
namespace {

std::unexpected<base::Error> damage_in(const Run& run, const RowsFile& file) {
  return base::fail(base::ErrorCode::corruption, rows_path(run.point, file.number) + " is damaged");
}

base::Result<std::shared_ptr<const Block>> read_block(port::FileSystem& files, const Run& run,
                                                      const RowsFile& file, std::uint64_t offset,
                                                      std::uint64_t bytes) {
  OSTRAKA_ASSIGN(const auto opened,
                 files.open(rows_path(run.point, file.number), port::OpenMode::read_only));
  OSTRAKA_ASSIGN(const std::uint64_t size, opened->size());
  if (offset > size || bytes > std::min<std::uint64_t>(size - offset, 2 * kBlockBytesMax)) {
    return damage_in(run, file);
  }
  std::string encoded(bytes, '\0');
  OSTRAKA_TRY(opened->read_at(offset, encoded));
  std::shared_ptr<const Block> block = decode_block(encoded, seed_of(run.timestamp, file.number));
  if (block == nullptr) {
    return damage_in(run, file);
  }
  return block;
}

std::size_t weight_of(const Block& block) {
  return block.bytes.size() + (block.rows.size() * sizeof(Row));
}

std::size_t first_from(const Block& block, base::ByteView key) {
  return static_cast<std::size_t>(std::ranges::lower_bound(block.rows, key, {}, &Row::key) -
                                  block.rows.begin());
}

}  // namespace

std::vector<Run> runs_of(std::span<const Manifest> chain, model::KeyspaceId keyspace,
                         codec::RowKind kind) {
  std::vector<Run> runs;
  for (const Manifest& point : chain) {
    const Part* const part = point.find(keyspace);
    if (part == nullptr) {
      break;
    }
    Run run{.point = point.number, .timestamp = point.timestamp};
    std::ranges::copy_if(part->files, std::back_inserter(run.files),
                         [kind](const RowsFile& file) { return file.kind == kind; });
    if (!run.files.empty()) {
      runs.push_back(std::move(run));
    }
    if (!is_inherited(kind)) {
      break;
    }
  }
  return runs;
}

base::Result<std::shared_ptr<const Block>> BlockCache::read(const Run& run, const RowsFile& file,
                                                            std::uint64_t offset,
                                                            std::uint64_t bytes) {
  const Name name(run.point, file.number, offset);
  if (const auto at = kept_.find(name); at != kept_.end()) {
    return at->second;
  }
  const std::string path = rows_path(run.point, file.number);
  const auto read =
      with_second_read(files_, path, [&] { return read_block(files_, run, file, offset, bytes); });
  if (!read.has_value()) {
    return read.error().code == base::ErrorCode::not_found
               ? base::fail(base::ErrorCode::corruption, path + " is missing")
               : std::unexpected(read.error());
  }
  const std::shared_ptr<const Block>& block = *read;
  for (bytes_ += weight_of(*block); bytes_ > bytes_max_ && !order_.empty(); order_.pop_front()) {
    bytes_ -= weight_of(*kept_.extract(order_.front()).mapped());
  }
  kept_.emplace(name, block);
  order_.push_back(name);
  return block;
}

base::Status RunCursor::enter_file(std::size_t file) {
  file_ = file;
  block_.reset();
  const RowsFile& about = run_->files[file];
  OSTRAKA_ASSIGN(index_, blocks_->read(*run_, about, about.index_at, about.bytes - about.index_at));
  return index_->rows.back().key == about.last_key ? base::Status() : damage_in(*run_, about);
}

base::Status RunCursor::enter_block(std::size_t block) {
  block_number_ = block;
  row_ = 0;
  block_.reset();
  const RowsFile& about = run_->files[file_];
  const Row& entry = index_->rows[block];
  base::Reader where(entry.value.value_or(base::ByteView()));
  const std::uint64_t offset = where.varint();
  const std::uint64_t bytes = where.varint();
  OSTRAKA_ASSIGN(auto read, blocks_->read(*run_, about, offset, bytes));
  if (read->rows.back().key != entry.key) {
    return damage_in(*run_, about);
  }
  block_ = std::move(read);
  return {};
}

// Seeks to nearby keys reuse the index and the block, instead of decompressing them again.
base::Status RunCursor::seek(base::ByteView key) {
  const auto file = std::ranges::partition_point(
      run_->files, [key](const RowsFile& each) { return each.last_key < key; });
  const auto number = static_cast<std::size_t>(file - run_->files.begin());
  const bool has_index = std::exchange(file_, number) == number && block_ != nullptr;
  if (valid()) {
    OSTRAKA_TRY(has_index ? base::Status() : enter_file(file_));
    const std::size_t block = first_from(*index_, key);
    OSTRAKA_TRY(has_index && block == block_number_ ? base::Status() : enter_block(block));
    row_ = first_from(*block_, key);
  }
  return {};
}

base::Status RunCursor::seek_below(base::ByteView key) {
  file_ = run_->files.size();
  if (!key.empty()) {
    OSTRAKA_TRY(seek(key));
  }
  if (valid() && row_ > 0) {
    --row_;
    return {};
  }
  if (valid() && block_number_ > 0) {
    OSTRAKA_TRY(enter_block(block_number_ - 1));
  } else if (file_ > 0) {
    OSTRAKA_TRY(enter_file(file_ - 1));
    OSTRAKA_TRY(enter_block(index_->rows.size() - 1));
  } else {
    file_ = run_->files.size();
    return {};
  }
  row_ = block_->rows.size() - 1;
  return {};
}

base::Status RunCursor::next() {
  if (++row_ < block_->rows.size()) {
    return {};
  }
  if (block_number_ + 1 < index_->rows.size()) {
    return enter_block(block_number_ + 1);
  }
  if (++file_ < run_->files.size()) {
    OSTRAKA_TRY(enter_file(file_));
    OSTRAKA_TRY(enter_block(0));
  }
  return {};
}

}  // namespace ostraka::backup
