#include "storage/tables/read/run_cursor.h"

#include "base/hash.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::tables {
namespace {

base::Result<std::shared_ptr<const Block>> cached_index(TableCache& tables,
                                                        const Location& location,
                                                        const TableRef& ref) {
  if (auto index = tables.find({.table = ref.table, .offset = ref.index.offset})) {
    return index;
  }
  return tables.read(
      {.location = location, .table = ref.table, .kind = BlockKind::index, .blocks = {ref.index}});
}

BlockRequest request_for(const Location& location, const TableId& table,
                         const std::shared_ptr<const Block>& index, std::size_t number) {
  return {.location = location,
          .table = table,
          .blocks = {index->handle(number)},
          .index = index,
          .first_number = number};
}

}  // namespace

// After the miss of an index the search continues, so that one fetch gets all the indexes.
base::Result<bool> find_in_tables(TableCache& tables, const Manifest& manifest, base::ByteView key,
                                  std::string& value) {
  const std::uint64_t hash = base::hash64(key);
  base::Status missed;
  for (const Run& run : manifest.runs) {
    const auto ref = first_ending_after(run, key);
    if (ref == run.end() || !ref->keys.holds(key)) {
      continue;
    }
    const auto index = cached_index(tables, manifest.location, *ref);
    if (!index.has_value() && missed.has_value()) {
      missed = std::unexpected(index.error());
    }
    if (!missed.has_value() || !(*index)->may_contain(hash)) {
      continue;
    }
    const std::size_t number = (*index)->block_of(key);
    auto block = tables.find({.table = ref->table, .offset = (*index)->handle(number).offset});
    if (block == nullptr) {
      OSTRAKA_ASSIGN(block,
                     tables.read(request_for(manifest.location, ref->table, *index, number)));
    }
    if (const std::size_t i = block->lower_bound(key);
        i < block->size() && block->row(i).key == key) {
      value = block->row(i).value;
      return !block->row(i).is_tombstone;
    }
  }
  OSTRAKA_TRY(missed);
  return false;
}

base::ByteView RunCursor::lower() const { return std::max(ref_->keys.lower, range_.lower); }
base::ByteView RunCursor::upper() const { return std::min(ref_->keys.upper, range_.upper); }

base::Status RunCursor::seek(base::ByteView key) {
  set_row(std::nullopt);
  key = std::max<base::ByteView>(key, range_.lower);
  for (auto ref = first_ending_after(run_, key);
       !row().has_value() && key < range_.upper && ref != run_.end() &&
       ref->keys.lower < range_.upper;
       ++ref) {
    ref_ = &*ref;
    OSTRAKA_TRY(seek_in_table(std::max(key, lower())));
  }
  return {};
}

base::Status RunCursor::seek_before(base::ByteView key) {
  set_row(std::nullopt);
  key = std::min<base::ByteView>(key, range_.upper);
  auto end = std::ranges::lower_bound(
      run_, key, {}, [](const TableRef& ref) -> base::ByteView { return ref.keys.lower; });
  for (; !row().has_value() && key > range_.lower && end != run_.begin() &&
         std::prev(end)->keys.upper > range_.lower;
       --end) {
    ref_ = &*std::prev(end);
    OSTRAKA_TRY(seek_before_in_table(std::min(key, upper())));
  }
  return {};
}

base::Status RunCursor::next() {
  ++row_number_;
  OSTRAKA_TRY(settle_forward());
  return row().has_value() ? base::Status() : seek(ref_->keys.upper);
}

base::Status RunCursor::prev() {
  OSTRAKA_TRY(step_back());
  return row().has_value() ? base::Status() : seek_before(ref_->keys.lower);
}

base::Status RunCursor::seek_in_table(base::ByteView key) {
  OSTRAKA_TRY(load_index());
  OSTRAKA_TRY(load_block(index_->block_of(key), /*is_sequential=*/false));
  row_number_ = block_->lower_bound(key);
  return settle_forward();
}

base::Status RunCursor::seek_before_in_table(base::ByteView key) {
  OSTRAKA_TRY(load_index());
  const std::size_t blocks_before = index_->lower_bound(key);
  if (blocks_before == 0) {
    return {};
  }
  OSTRAKA_TRY(load_block(blocks_before - 1, /*is_sequential=*/false));
  row_number_ = block_->lower_bound(key);
  return step_back();
}

// row_number_ may be the end of the block.
base::Status RunCursor::settle_forward() {
  set_row(std::nullopt);
  if (row_number_ == block_->size()) {
    if (block_number_ + 1 == index_->size() || index_->row(block_number_ + 1).key >= upper()) {
      return {};
    }
    OSTRAKA_TRY(load_block(block_number_ + 1, /*is_sequential=*/true));
    row_number_ = 0;
  }
  if (const Row found = block_->row(row_number_); found.key < upper()) {
    set_row(found);
  }
  return {};
}

base::Status RunCursor::step_back() {
  set_row(std::nullopt);
  if (row_number_ == 0) {
    if (block_number_ == 0 || index_->row(block_number_).key <= lower()) {
      return {};
    }
    OSTRAKA_TRY(load_block(block_number_ - 1, /*is_sequential=*/false));
    row_number_ = block_->size();
  }
  if (const Row found = block_->row(--row_number_); found.key >= lower()) {
    set_row(found);
  }
  return {};
}

base::Status RunCursor::load_index() {
  if (index_ != nullptr && indexed_ == ref_->table) {
    return {};
  }
  ahead_.clear();
  block_.reset();
  indexed_ = ref_->table;
  if (path_ == ReadPath::cached) {
    OSTRAKA_ASSIGN(index_, cached_index(tables_, location_, *ref_));
    return {};
  }
  OSTRAKA_ASSIGN(const Blocks read, tables_.read_once({.location = location_,
                                                       .table = indexed_,
                                                       .kind = BlockKind::index,
                                                       .blocks = {ref_->index}}));
  index_ = read.front();
  return {};
}

base::Status RunCursor::load_block(std::size_t number, bool is_sequential) {
  if (block_ != nullptr && block_number_ == number) {
    return {};
  }
  block_number_ = number;
  const BlockHandle first = index_->handle(number);
  block_ = number - ahead_number_ < ahead_.size() ? ahead_[number - ahead_number_]
           : path_ == ReadPath::cached ? tables_.find({.table = indexed_, .offset = first.offset})
                                       : nullptr;
  if (block_ != nullptr) {
    return {};
  }
  BlockRequest request = request_for(location_, indexed_, index_, number);
  // Counted in blocks, because their stored size says little about their size in memory.
  const std::size_t count = is_sequential || path_ == ReadPath::once
                                ? tables_.options().read_ahead_bytes / tables_.options().block_bytes
                                : 1;
  for (std::size_t i = number + 1;
       i < std::min(index_->size(), number + count) &&
       index_->handle(i).offset - first.offset < tables_.options().read_ahead_bytes &&
       index_->row(i).key < upper();
       ++i) {
    request.blocks.push_back(index_->handle(i));
  }
  if (path_ == ReadPath::cached) {
    OSTRAKA_ASSIGN(block_, tables_.read(std::move(request)));
    return {};
  }
  OSTRAKA_ASSIGN(ahead_, tables_.read_once(request));
  ahead_number_ = number;
  block_ = ahead_.front();
  return {};
}

}  // namespace ostraka::tables
